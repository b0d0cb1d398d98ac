import type { CommandDefinition } from "./definition.ts";
import { aclDefinitions } from "./families/acl.ts";
import { backupDefinitions } from "./families/backup.ts";
import { clusterDefinitions } from "./families/cluster.ts";
import { connectionDefinitions } from "./families/connection.ts";
import { diagnosticDefinitions } from "./families/diagnostics.ts";
import { etcdDefinitions } from "./families/etcd.ts";
import { genericDefinitions } from "./families/generic.ts";
import { introspectionDefinitions } from "./families/introspection.ts";
import { kvorumDefinitions } from "./families/kvorum.ts";
import { lockDefinitions } from "./families/lock.ts";
import { orderedDefinitions } from "./families/ordered.ts";
import { pubsubDefinitions } from "./families/pubsub.ts";
import { scriptingDefinitions } from "./families/scripting.ts";
import { searchDefinitions } from "./families/search.ts";
import { serverDefinitions } from "./families/server.ts";
import { sessionDefinitions } from "./families/session.ts";
import { transactionsDefinitions } from "./families/transactions.ts";
import { bitmapDefinitions } from "./families/types/bitmap.ts";
import { bloomDefinitions } from "./families/types/bloom.ts";
import { geoDefinitions } from "./families/types/geo.ts";
import { hashDefinitions } from "./families/types/hash.ts";
import { hyperloglogDefinitions } from "./families/types/hyperloglog.ts";
import { jsonDefinitions } from "./families/types/json.ts";
import { listDefinitions } from "./families/types/list.ts";
import { setDefinitions } from "./families/types/set.ts";
import { sortedSetDefinitions } from "./families/types/sorted-set.ts";
import { streamDefinitions } from "./families/types/stream.ts";
import { stringDefinitions } from "./families/types/string.ts";

/** The definitions of all commands, family by family. Add new families here. */
export const commandDefinitions: readonly CommandDefinition[] = [
  ...stringDefinitions,
  ...bitmapDefinitions,
  ...hyperloglogDefinitions,
  ...hashDefinitions,
  ...listDefinitions,
  ...setDefinitions,
  ...sortedSetDefinitions,
  ...geoDefinitions,
  ...streamDefinitions,
  ...jsonDefinitions,
  ...bloomDefinitions,
  ...searchDefinitions,
  ...genericDefinitions,
  ...orderedDefinitions,
  ...lockDefinitions,
  ...transactionsDefinitions,
  ...scriptingDefinitions,
  ...sessionDefinitions,
  ...pubsubDefinitions,
  ...connectionDefinitions,
  ...serverDefinitions,
  ...introspectionDefinitions,
  ...diagnosticDefinitions,
  ...aclDefinitions,
  ...backupDefinitions,
  ...clusterDefinitions,
  ...kvorumDefinitions,
  ...etcdDefinitions,
];
