import { grpcCases } from "./cases/etcd.ts";
import { testEndurance } from "./endure.ts";

testEndurance(grpcCases);
