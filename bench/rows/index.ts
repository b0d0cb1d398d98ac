import type { Row } from "../row.ts";
import { asynchronous } from "./async.ts";
import { bloom } from "./bloom.ts";
import { bulk, bulkQuorum } from "./bulk.ts";
import { cache } from "./cache.ts";
import { client } from "./client.ts";
import { collectionsP1, collectionsP16 } from "./collections.ts";
import { commandCost } from "./command-cost.ts";
import { commandLine } from "./command-line.ts";
import { commands } from "./commands.ts";
import { costCurve } from "./cost-curve.ts";
import { durable } from "./durable.ts";
import { durableMixRows } from "./durable-mix.ts";
import { encrypted } from "./encrypted.ts";
import { etcdApi } from "./etcd-api.ts";
import { etcdWatch } from "./etcd-watch.ts";
import { rdbExport } from "./export.ts";
import { failoverCut } from "./failover-cut.ts";
import { failoverKill } from "./failover-kill.ts";
import { history } from "./history.ts";
import { idle } from "./idle.ts";
import { importRow } from "./import.ts";
import { jobs } from "./jobs.ts";
import { json } from "./json.ts";
import { kubernetes } from "./kubernetes.ts";
import { memoryP1 } from "./memory-p1.ts";
import { memoryP16 } from "./memory-p16.ts";
import { memoryP64 } from "./memory-p64.ts";
import { memoryPerElement } from "./memory-per-element.ts";
import { memoryPerKey } from "./memory-per-key.ts";
import { neighbours } from "./neighbours.ts";
import { pause } from "./pause.ts";
import { pauseCollections } from "./pause-collections.ts";
import { publish } from "./publish.ts";
import { queues } from "./queues.ts";
import { quorumRows } from "./quorum.ts";
import { quorum100kb, quorumP16 } from "./quorum-redis.ts";
import { rateLimiter } from "./rate-limiter.ts";
import { readRows } from "./reads.ts";
import { readLinearizable, readStale } from "./reads-vs-etcd.ts";
import { reconnect } from "./reconnect.ts";
import { recovery } from "./recovery.ts";
import { rest } from "./rest.ts";
import { sameGuarantee } from "./same-guarantee.ts";
import { search } from "./search.ts";
import { forwarded, shardMerge, shards } from "./shards.ts";
import { sharedCache } from "./shared-cache.ts";
import { starved } from "./starved.ts";
import { transfer } from "./transfer.ts";

/** All rows, in the order in which they run. */
export const rows: readonly Row[] = [
  memoryP1,
  memoryP16,
  memoryP64,
  encrypted,
  history,
  collectionsP1,
  collectionsP16,
  commands,
  publish,
  queues,
  rateLimiter,
  json,
  search,
  bloom,
  rest,
  bulk,
  memoryPerKey,
  memoryPerElement,
  cache,
  sharedCache,
  durable,
  recovery,
  importRow,
  rdbExport,
  pause,
  pauseCollections,
  neighbours,
  reconnect,
  costCurve,
  commandCost,
  idle,
  sameGuarantee,
  ...quorumRows,
  quorumP16,
  quorum100kb,
  jobs,
  bulkQuorum,
  asynchronous,
  ...readRows,
  ...durableMixRows,
  readLinearizable,
  readStale,
  etcdApi,
  etcdWatch,
  kubernetes,
  failoverKill,
  failoverCut,
  transfer,
  starved,
  shards,
  shardMerge,
  forwarded,
  client,
  commandLine,
];
