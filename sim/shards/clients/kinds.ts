import { CacheClient } from "./cache-client.ts";
import type { Client, ClientParts } from "./client.ts";
import { ClusterClient } from "./cluster-client.ts";
import { DirectClient } from "./direct-client.ts";
import { DocumentClient } from "./document-client.ts";
import { LibraryClient } from "./library-client.ts";
import { QueueClient } from "./queue-client.ts";
import { PipelineClient } from "./redis-client.ts";
import { Scanner } from "./scanner.ts";
import { SessionClient } from "./session-client.ts";
import { EventClient, SharedStateClient } from "./store-clients.ts";

/**
 * Creates `count` clients of all kinds in turn, and the two that check redirects and caches in every run.
 * `forwards` says whether the nodes forward commands between shards.
 */
export function createClients(count: number, forwards: boolean, parts: ClientParts): Client[] {
  const kinds = [
    ...[PipelineClient, SessionClient, DirectClient, LibraryClient],
    ...[forwards ? Scanner : PipelineClient, QueueClient, QueueClient, SessionClient],
    ...[SharedStateClient, forwards ? EventClient : SharedStateClient, DocumentClient],
  ];
  return [
    ...Array.from({ length: count }, (_, at) => new kinds[at % kinds.length]!(`c${at + 1}`, parts)),
    new ClusterClient("cluster", parts),
    new CacheClient("cache", parts),
  ];
}
