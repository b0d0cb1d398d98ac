import { test } from "node:test";
import { etcd } from "../support/etcd/real-etcd.ts";
import { testSize } from "../support/test-size.ts";
import { compareAnswers, compareGateways, compareWatches } from "./differential.ts";

/** differential.slow.test.ts has more seeds. */
const requests = testSize(100, 250);

test("answers random requests as etcd does, field by field", etcd, () => compareAnswers(1, requests));

test("the gateway answers them with the same text", etcd, () => compareGateways(1, requests));

test("random watches report the same events as etcd's", etcd, () => compareWatches(1, 4));
