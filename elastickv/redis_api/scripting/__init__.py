"""Scripts and functions in Lua 5.1, as Redis 7.2 runs them.

    commands/scripts     the commands of clients: EVAL, SCRIPT, FCALL, FUNCTION
    engine       runs one script at a time
    interrupts   makes Lua call its hook often, so that a long script does not block the event loop
    bridge       redis.call: executes a command for a script
    replies      converts the replies of commands to Lua values
    lua_state    the Lua interpreter and its memory limit
    shebang      parses the first line of a script: flags, or the name of a library
    store        the replicated script cache
    functions    the replicated function libraries
    lua/         the sandbox and the libraries, in Lua

See docs/decisions/0139-scripts.md.
"""
