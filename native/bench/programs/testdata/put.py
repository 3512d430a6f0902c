"""Sends ten puts with gRPC's C core, prints "sent", and exits with 0 if all of them succeed.

The arguments are a gRPC target, and the channel's options as a JSON object.
"""

import json
import sys
import time

import grpc

# This is a PutRequest for the key "k", which saves generating code.
REQUEST: bytes = b"\x0a\x01k"


def main(target: str, options: dict[str, str | int]) -> None:
    channel = grpc.insecure_channel(target, list(options.items()))
    put = channel.unary_unary("/etcdserverpb.KV/Put")
    calls: list[grpc.Future] = []
    for _ in range(10):
        calls.append(put.future(REQUEST, timeout=30))
        time.sleep(0.1)
    print("sent", flush=True)

    errors = [call.details() for call in calls if call.exception()]
    if errors:
        sys.exit(f"{len(errors)} of {len(calls)} puts failed: {errors[0]}")


main(sys.argv[1], json.loads(sys.argv[2]))
