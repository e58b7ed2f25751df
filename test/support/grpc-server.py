# This server uses the official gRPC library. /test.Test/Echo returns its message. The metadata `code` makes it fail
# with that status code instead, and `sleep` delays it by that many seconds.

import sys
import time
from concurrent import futures

import grpc

CODES = {code.value[0]: code for code in grpc.StatusCode}


class Test(grpc.GenericRpcHandler):
    def service(self, details):
        metadata = dict(details.invocation_metadata)

        def echo(message, context):
            time.sleep(float(metadata.get("sleep", 0)))
            code = int(metadata.get("code", 0))
            context.set_trailing_metadata((("after", "it"),))
            if code != 0:
                context.abort(CODES[code], "as asked")
            has_deadline = str(context.time_remaining() < 9)
            context.send_initial_metadata((("seen", metadata.get("tenant", "")), ("deadline", has_deadline)))
            return message

        return grpc.unary_unary_rpc_method_handler(echo) if details.method == "/test.Test/Echo" else None


server = grpc.server(futures.ThreadPoolExecutor(4), handlers=(Test(),))
port = server.add_insecure_port("127.0.0.1:0")
server.start()
print(port, flush=True)
sys.stdin.read()
server.stop(None)
