version: v2
modules:
  - path: proto
lint:
  use: [STANDARD, COMMENT_RPC, COMMENT_SERVICE]
  # The standard health service, as gRPC gives it, and etcd's API, whose names are fixed.
  ignore: [proto/grpc, proto/etcdserverpb, proto/v3electionpb, proto/v3lockpb]
  ignore_only:
    # The numbers of these enums are fixed by eraftpb, whose first value means something.
    ENUM_ZERO_VALUE_SUFFIX: [proto/raft/v1/raft.proto]
breaking:
  use: [FILE]
