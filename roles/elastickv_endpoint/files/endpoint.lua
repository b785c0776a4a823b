-- What the configuration of HAProxy cannot express. Requests do not pass through this code.

local WAIT_MS, STEP_MS = 5000, 50
local SOCKET = os.getenv("ELASTICKV_ENDPOINT_SOCKET")
-- As in the answer to "show servers state".
local DOWN, UP, NOLB = "0", "2", "3"

local function address_of(server)
    return server:get_addr():match("^%[?(.-)%]?:%d+$")
end

-- During an election, a new connection waits. HAProxy's own rules are only evaluated again when the client sends more.
local function wait_until(condition)
    return function(txn)
        for _ = 1, WAIT_MS // STEP_MS do
            if condition(txn.f:nbsrv("leader"), txn.f:nbsrv("ready")) then
                return
            end
            core.msleep(STEP_MS)
        end
    end
end

core.register_action("wait_for_leader", {"tcp-req"}, wait_until(function(leaders)
    return leaders == 1
end))

core.register_action("wait_for_node", {"tcp-req"}, wait_until(function(leaders, ready)
    return leaders + ready > 0
end))

-- Returns the nodes that answer the checks of the newest process, as a set of "ID address"; nil if it cannot be asked.
local function answering_nodes()
    local socket = core.tcp()
    socket:settimeout(1)
    local text = socket:connect("unix@" .. SOCKET) and socket:send("show servers state ready\n") and socket:receive("*a")
    socket:close()
    -- A complete answer ends with an empty line.
    if not text or not text:find("\n%d+ ready .*\n\n$") then
        return nil
    end
    local nodes = {}
    for id, address, state in text:gmatch("\n%d+ ready %d+ (%S+) (%S+) (%d+)") do
        nodes[id .. " " .. address] = state ~= DOWN
    end
    return nodes
end

-- After a reload, the former process keeps its connections, but checks no node any more. So it asks the newest process,
-- and closes its connections to the nodes that are silent, or that the endpoint no longer has.
local function follow_newest_process()
    local answering = answering_nodes()
    for _, backend in pairs(answering and core.backends or {}) do
        for id, server in pairs(backend.servers) do
            local address = address_of(server)
            if address and not answering[id .. " " .. address] then
                server:shut_sess()
            end
        end
    end
end

-- A machine that has lost power need not fail the slower checks of its node first.
local function give_up_silent_machines()
    for id, machine in pairs(core.backends.machine.servers) do
        local stats = machine:get_stats()
        if stats.status == "DOWN" and (stats.check_status or ""):find("L4TOUT") then
            core.backends.ready.servers[id]:check_force_down()
            core.backends.leader.servers[id]:check_force_down()
        end
    end
end

-- Returns the states that `status --save` has written before a reload, by "backend ID address". They are used only once.
-- HAProxy's own server-state-file would also bring back the former port of a node, and lets an unknown node begin as UP.
local function take_saved_states()
    local states, path = {}, SOCKET .. ".state"
    local file = io.open(path)
    if file then
        for backend, id, address, state in file:read("a"):gmatch("\n%d+ (%S+) %d+ (%S+) (%S+) (%d+)") do
            states[backend .. " " .. id .. " " .. address] = state
        end
        file:close()
        os.remove(path)
    end
    return states
end

-- A node of which nothing is known gets no connections until it has passed a check. Forcing a state also resets the
-- count of failures; otherwise a new process would close the connections of a node after a single failed check.
core.register_init(function()
    local saved = take_saved_states()
    for name, unknown in pairs({ready = NOLB, leader = NOLB, machine = UP}) do
        for id, server in pairs(core.backends[name].servers) do
            local state = saved[name .. " " .. id .. " " .. address_of(server)] or unknown
            if state == DOWN then
                server:check_force_down()
            elseif state == NOLB then
                server:check_force_nolb()
            else
                server:check_force_up()
            end
        end
    end
end)

core.register_task(function()
    while true do
        core.msleep(2 * STEP_MS)
        if core.get_info()["Stopping"] == 1 then
            follow_newest_process()
        else
            give_up_silent_machines()
        end
    end
end)
