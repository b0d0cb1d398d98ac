import { noEviction } from "../../../engine/state/eviction/policy.ts";
import type { Arguments } from "../../../protocol/arguments.ts";
import type { ServerContext } from "../../context.ts";
import { parameterNamed } from "./parameters.ts";

/** The parameters of a cache. Members tell them together, since a policy is of no use without its limit. */
const names: readonly string[] = [
  "maxmemory",
  "maxmemory-policy",
  "maxmemory-samples",
  "lfu-log-factor",
  "lfu-decay-time",
];
const sharedName = "cache";
/** Whether the leader's policy evicts. Other members evict only then. */
const leaderEvicts = "leader-evicts";

/**
 * Tells all members the parameters of the cache, if a CONFIG SET has named one. Without eviction, maxmemory only refuses writes at
 * its own node, so each node keeps its own.
 */
export function shareCacheSettings(server: ServerContext, args: Arguments, policyBefore: string): void {
  if (policyBefore === noEviction && server.settings.maxmemoryPolicy === noEviction) return;
  const named = new Set<string>();
  for (let i = 2; i < args.count; i += 2) named.add(args.text(i).toLowerCase());
  if (!names.some((name) => named.has(name))) return;
  // The limit may have been set at another member. This member must not take it away by saying that it has none.
  share(server, named.has("maxmemory") || server.settings.maxmemoryBytes > 0);
  tell(server);
}

function share(server: ServerContext, tellsLimit: boolean): void {
  const values = names.map((name) => parameterNamed(name)!.read(server));
  server.messages.share(sharedName, values.with(0, tellsLimit ? values[0]! : "").join(" "));
}

/** Puts in force what other members tell, unless a value is not valid here. */
export function followCacheSettings(server: ServerContext): void {
  const { messages, settings, evictor } = server;
  messages.settings.follow(leaderEvicts, (text) => {
    evictor.leaderEvicts = text === "yes";
    settings.onChange();
  });
  messages.settings.follow(sharedName, (text) => {
    const [limit, ...others] = text.split(" ");
    const values = [limit || String(settings.maxmemoryBytes), ...others];
    const changes = names.map((name, i) => parameterNamed(name)!.change!(values[i] ?? "", settings, server));
    if (!changes.every((change) => typeof change === "function")) return;
    for (const change of changes) change();
    settings.onChange();
    if (limit === "" && settings.maxmemoryBytes > 0 && settings.maxmemoryPolicy !== noEviction)
      share(server, true);
  });
}

/** A leader corrects what the members have heard of its policy, as after an election. */
export function tellWhetherLeaderEvicts(server: ServerContext): void {
  if (server.replica.leads) tell(server);
}

function tell({ messages, settings, evictor }: ServerContext): void {
  const evicts = settings.maxmemoryPolicy !== noEviction;
  if (evicts === evictor.leaderEvicts) return;
  evictor.leaderEvicts = evicts;
  settings.onChange();
  messages.share(leaderEvicts, evicts ? "yes" : "no");
}
