"""A naive model of the JSON commands of Redis 8, and random commands for it. It imports nothing from `elastickv`.

No server with these commands can be installed as a reference. So the model follows the documentation of Redis and the
tests of its clients, and where they are silent, the choices of Elastickv.

    texts      reads and writes JSON
    paths      finds the places that a path selects
    model      the commands
    replies    encodes the replies of the model, and compares them with those of a server
    generator  random documents, paths and commands
"""
