import { aclRows } from "./families/acl.ts";
import { backupRows } from "./families/backup.ts";
import { bitmapRows } from "./families/bitmap.ts";
import { clusterRows } from "./families/cluster.ts";
import { connectionRows } from "./families/connection.ts";
import { diagnosticRows } from "./families/diagnostics.ts";
import { etcdRows } from "./families/etcd.ts";
import { genericRows } from "./families/generic.ts";
import { geoRows } from "./families/geo.ts";
import { hashRows } from "./families/hash.ts";
import { hyperloglogRows } from "./families/hyperloglog.ts";
import { introspectionRows } from "./families/introspection.ts";
import { kvorumRows } from "./families/kvorum.ts";
import { listRows } from "./families/list.ts";
import { lockRows } from "./families/lock.ts";
import { orderedRows } from "./families/ordered.ts";
import { pubsubRows } from "./families/pubsub.ts";
import { scriptingRows } from "./families/scripting.ts";
import { serverRows } from "./families/server.ts";
import { sessionRows } from "./families/session.ts";
import { setRows } from "./families/set.ts";
import { sortedSetRows } from "./families/sorted-set.ts";
import { streamRows } from "./families/stream.ts";
import { stringRows } from "./families/string.ts";
import { transactionsRows } from "./families/transactions.ts";
import type { CommandRow } from "./row.ts";

/** The definitions of all commands, family by family. Add new families here. */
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
