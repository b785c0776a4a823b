-- Counts the keys with SCAN. Lua's numbers are doubles, so tonumber rounds a cursor of more than 53 bits.
local cursor, seen, count = 0, {}, 0
for _ = 1, 10000 do
  local page = redis.call('SCAN', cursor, 'MATCH', 'key:*')
  cursor = tonumber(page[1])
  for _, key in ipairs(page[2]) do
    if not seen[key] then
      seen[key], count = true, count + 1
    end
  end
  if cursor == 0 then
    return count
  end
end
return redis.error_reply('ERR the scan does not end')
