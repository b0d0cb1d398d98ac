import type { Case } from "../endure.ts";
import { accessCases } from "./access.ts";
import { connectionCases } from "./connections.ts";
import { coordinationCases } from "./coordination.ts";
import { dataCases } from "./data.ts";
import { etcdCases } from "./etcd.ts";
import { httpCases } from "./http.ts";
import { memberCases } from "./members.ts";
import { pubsubCases } from "./pubsub.ts";
import { scriptCases } from "./scripts.ts";
import { searchCases } from "./search.ts";

export const cases: readonly Case[] = [
  ...accessCases,
  ...connectionCases,
  ...coordinationCases,
  ...dataCases,
  ...etcdCases,
  ...httpCases,
  ...memberCases,
  ...pubsubCases,
  ...scriptCases,
  ...searchCases,
];
