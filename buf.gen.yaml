version: v2
clean: true
plugins:
  - local: ./node_modules/.bin/protoc-gen-ts_proto
    out: src/gen
    strategy: all
    opt:
      - outputServices=grpc-js
      - esModuleInterop=true
      - importSuffix=.js
      - forceLong=number
      - useJsTypeOverride=true
      - oneof=unions-value
      - env=both
      - useOptionals=messages
      - unrecognizedEnum=false
      - removeEnumPrefix=true
      - outputPartialMethods=true
      - outputJsonMethods=false
      - useExactTypes=false
  # For the client of etcd, whose revisions and quotas can use all 64 bits.
  - local: ./node_modules/.bin/protoc-gen-ts_proto
    out: src/gen/wide
    strategy: all
    types:
      - etcdserverpb.Auth.Authenticate
      - etcdserverpb.Cluster
      - etcdserverpb.KV.Compact
      - etcdserverpb.KV.Range
      - etcdserverpb.Maintenance
    opt:
      - outputServices=grpc-js
      - importSuffix=.js
      - forceLong=bigint
      - useJsTypeOverride=true
      - env=both
      - useOptionals=messages
      - unrecognizedEnum=false
      - removeEnumPrefix=true
      - outputJsonMethods=false
      - useExactTypes=false
