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
