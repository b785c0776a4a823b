"""The floor of a node's gRPC: `grpc.aio` on uvloop, which answers RawGet with a constant, and parses nothing.

python bare_grpc.py RESPONSE_IN_HEX     prints its port on 127.0.0.1, and serves until it is ended
"""

import sys

import grpc
import uvloop


async def serve(response: bytes) -> None:
    async def get(_request: bytes, _context: object) -> bytes:
        return response

    server = grpc.aio.server()
    handlers = {"RawGet": grpc.unary_unary_rpc_method_handler(get)}
    server.add_generic_rpc_handlers([grpc.method_handlers_generic_handler("RawKV", handlers)])
    port = server.add_insecure_port("127.0.0.1:0")
    await server.start()
    print(port, flush=True)
    await server.wait_for_termination()


if __name__ == "__main__":
    uvloop.run(serve(bytes.fromhex(sys.argv[1])))
