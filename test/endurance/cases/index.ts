import type { Case } from "../endure.ts";
import { accessCases } from "./access.ts";
import { connectionCases } from "./connections.ts";
import { coordinationCases } from "./coordination.ts";
import { dataCases } from "./data.ts";
import { etcdCases, grpcCases } from "./etcd.ts";
import { httpCases, restCases } from "./http.ts";
import { memberCases, shardCases } from "./members.ts";
import { pubsubCases } from "./pubsub.ts";
import { scriptCases } from "./scripts.ts";
import { searchCases } from "./search.ts";

export const cases: readonly Case[] = [
  ...accessCases,
  ...connectionCases,
  ...coordinationCases,
  ...dataCases,
  ...etcdCases,
  ...grpcCases,
  ...httpCases,
  ...restCases,
  ...memberCases,
  ...shardCases,
  ...pubsubCases,
  ...scriptCases,
  ...searchCases,
];
