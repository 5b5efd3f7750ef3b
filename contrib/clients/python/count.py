"""Writes 1, 2, 3, … to the key count/python, each number exactly once. See docs/library/clients.md."""

import argparse
import itertools
import sys
import uuid
from pathlib import Path

import grpc
from google.rpc.error_details_pb2 import ErrorInfo
from grpc_status import rpc_status
from raftctl.v1.kv_pb2 import PutRequest
from raftctl.v1.kv_pb2_grpc import KvServiceStub
from raftctl.v1.proposal_pb2 import Session


def connect(args):
    target = f"ipv4:{args.endpoints}"
    options = [
        ("grpc.service_config", args.config.read_text()),
        ("grpc.default_authority", args.server_name),
        ("grpc.max_reconnect_backoff_ms", 1000),
        ("grpc.keepalive_time_ms", 10_000),
        ("grpc.keepalive_timeout_ms", 5000),
        ("grpc.http2.ping_timeout_ms", 5000),
        ("grpc.http2.max_pings_without_data", 0),
    ]
    if not args.cacert:
        return grpc.insecure_channel(target, options)
    security = grpc.ssl_channel_credentials(args.cacert.read_bytes())
    if args.token_file:
        token = grpc.access_token_call_credentials(args.token_file.read_text().strip())
        security = grpc.composite_channel_credentials(security, token)
    return grpc.secure_channel(target, security, options)


def count(kv):
    client_id = uuid.uuid4().hex
    for n in itertools.count(1):
        session = Session(client_id=client_id, sequence=n, lowest_pending=n)
        request = PutRequest(key="count/python", value=str(n), session=session)
        try:
            response = kv.Put(request)
        except grpc.RpcError as error:
            if error.code() != grpc.StatusCode.UNAVAILABLE:
                raise
            # gRPC does not retry if the node dies in the middle of its response.
            print(f"sending {n} again: {error.details()}", file=sys.stderr)
            response = kv.Put(request)
        print(n, "replaces", response.prev.value, flush=True)


def describe(error):
    status, info = rpc_status.from_call(error), ErrorInfo()
    if status and any(detail.Unpack(info) for detail in status.details):
        return f"{info.reason}: {status.message} {dict(info.metadata)}"
    return f"{error.code().name}: {error.details()}"


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--endpoints", default="127.0.0.1:7400", help="IP:PORT of all voters, with commas")
    parser.add_argument("--config", type=Path, default="service-config.json", help="the gRPC service config")
    parser.add_argument("--cacert", type=Path, help="the cluster's CA; turns TLS on")
    parser.add_argument("--server-name", default="raftctl", help="a name in the certificates of all nodes")
    parser.add_argument("--token-file", type=Path, help="a token of the role operator")
    args = parser.parse_args()
    if args.token_file and not args.cacert:
        parser.error("--token-file needs --cacert")
    try:
        count(KvServiceStub(connect(args)))
    except grpc.RpcError as error:
        sys.exit(describe(error))
