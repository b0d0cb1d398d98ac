import { noEviction } from "../../engine/eviction/policy.ts";
import type { Arguments } from "../../protocol/arguments.ts";
import type { ServerContext } from "../context.ts";
import { parameterNamed } from "./config-parameters.ts";

/** The parameters of a cache. Members tell them together, since a policy is of no use without its limit. */
const names: readonly string[] = [
  "maxmemory",
  "maxmemory-policy",
  "maxmemory-samples",
  "lfu-log-factor",
  "lfu-decay-time",
];
const sharedName = "cache";

/**
 * Tells all members the parameters of the cache, if a CONFIG SET has named one. Without eviction, maxmemory only refuses writes at
 * its own node, so each node keeps its own.
 */
export function shareCacheSettings(server: ServerContext, args: Arguments, policyBefore: string): void {
  if (policyBefore === noEviction && server.settings.maxmemoryPolicy === noEviction) return;
  let isNamed = false;
  for (let i = 2; i < args.count; i += 2) isNamed ||= names.includes(args.text(i).toLowerCase());
  if (isNamed)
    server.messages.share(sharedName, names.map((name) => parameterNamed(name)!.read(server)).join(" "));
}

/** Puts in force what other members tell, unless a value is not valid here. */
export function followCacheSettings(server: ServerContext): void {
  server.messages.settings.follow(sharedName, (text) => {
    const values = text.split(" ");
    const changes = names.map((name, i) =>
      parameterNamed(name)!.change!(values[i] ?? "", server.settings, server),
    );
    if (!changes.every((change) => typeof change === "function")) return;
    for (const change of changes) change();
    server.settings.onChange();
  });
}
