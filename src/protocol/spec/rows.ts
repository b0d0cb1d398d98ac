import { aclRows } from "./acl.ts";
import { backupRows } from "./backup.ts";
import { bitmapRows } from "./bitmap.ts";
import { clusterRows } from "./cluster.ts";
import { connectionRows } from "./connection.ts";
import { diagnosticRows } from "./diagnostics.ts";
import { etcdRows } from "./etcd.ts";
import { genericRows } from "./generic.ts";
import { geoRows } from "./geo.ts";
import { hashRows } from "./hash.ts";
import { hyperloglogRows } from "./hyperloglog.ts";
import { introspectionRows } from "./introspection.ts";
import { kvorumRows } from "./kvorum.ts";
import { listRows } from "./list.ts";
import { lockRows } from "./lock.ts";
import { orderedRows } from "./ordered.ts";
import { pubsubRows } from "./pubsub.ts";
import type { CommandRow } from "./row.ts";
import { scriptingRows } from "./scripting.ts";
import { serverRows } from "./server.ts";
import { sessionRows } from "./session.ts";
import { setRows } from "./set.ts";
import { sortedSetRows } from "./sorted-set.ts";
import { streamRows } from "./stream.ts";
import { stringRows } from "./string.ts";
import { transactionsRows } from "./transactions.ts";

/** The rows of all commands, family by family. A new family is added here. */
export const commandRows: readonly CommandRow[] = [
  ...stringRows,
  ...bitmapRows,
  ...hyperloglogRows,
  ...hashRows,
  ...listRows,
  ...setRows,
  ...sortedSetRows,
  ...geoRows,
  ...streamRows,
  ...genericRows,
  ...orderedRows,
  ...lockRows,
  ...transactionsRows,
  ...scriptingRows,
  ...sessionRows,
  ...pubsubRows,
  ...connectionRows,
  ...serverRows,
  ...introspectionRows,
  ...diagnosticRows,
  ...aclRows,
  ...backupRows,
  ...clusterRows,
  ...kvorumRows,
  ...etcdRows,
];
