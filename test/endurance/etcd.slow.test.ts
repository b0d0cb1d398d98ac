import { etcdCases } from "./cases/etcd.ts";
import { testEndurance } from "./endure.ts";

testEndurance(etcdCases);
