import { test } from "node:test";
import { etcd } from "../support/etcd/real-etcd.ts";
import { compareAnswers, compareGateways, compareWatches } from "./differential.ts";

test("answers random requests as etcd does, field by field", etcd, () => compareAnswers(1, 250));

test("the gateway answers them with the same text", etcd, () => compareGateways(1, 250));

test("random watches report the same events as etcd's", etcd, () => compareWatches(1, 4));
