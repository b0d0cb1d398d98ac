import type { OperationOptions } from "../api/runner.ts";
import type { ConsumeOptions } from "../coordination/consumer.ts";
import type { LeaseOptions } from "../coordination/key-lease.ts";
import type { KeyRangeOptions } from "../coordination/listing.ts";
import type { ConfigOptions } from "../coordination/live-config.ts";
import type { QueueOptions } from "../coordination/queue.ts";
import type { WatchOptions } from "../coordination/watch.ts";
import type { WorkerOptions } from "../jobs/worker.ts";
import type { GetOrSetOptions } from "../loading/load.ts";
import type { SubscribeOptions } from "../pubsub/subscription.ts";
import { common, type NamesOf, options } from "./operation-options.ts";
import type { OptionNames } from "./option-names.ts";

// The option validators of watches, subscriptions and the coordination primitives.

const ofConsume: NamesOf<ConsumeOptions> = { count: 0, takeOver: 0, signal: 0, onInterrupted: 0 };
const ofWorker: NamesOf<WorkerOptions> = {
  concurrency: 0,
  backoff: 0,
  timeout: 0,
  takeOver: 0,
  signal: 0,
  onError: 0,
  onInterrupted: 0,
};
const ofWatch: NamesOf<WatchOptions> = { as: 0, since: 0, initial: 0, signal: 0, onInterrupted: 0 };
const ofSubscribe: NamesOf<SubscribeOptions> = { as: 0, pattern: 0, signal: 0 };
const ofKeyRange: NamesOf<Omit<KeyRangeOptions, keyof OperationOptions>> = {
  as: 0,
  from: 0,
  to: 0,
  reverse: 0,
  limit: 0,
  at: 0,
  history: 0,
};
const ofKeyLease: NamesOf<LeaseOptions> = { ttl: 0 };
const ofQueue: NamesOf<QueueOptions> = { ttl: 0, wait: 0, signal: 0 };
const ofConfig: NamesOf<ConfigOptions<unknown>> = { schema: 0, onRefused: 0, onInterrupted: 0 };
const ofGetOrSet: NamesOf<GetOrSetOptions> = { ...common, as: 0, ttl: 0, loadTimeout: 0 };

export const optionsOfConsume: OptionNames = options(ofConsume);
export const optionsOfWorker: OptionNames = options(ofWorker);
export const optionsOfWatch: OptionNames = options(ofWatch);
export const optionsOfSubscribe: OptionNames = options(ofSubscribe);
export const optionsOfKeyRange: OptionNames = options({ ...common, ...ofKeyRange });
export const optionsOfKeyLease: OptionNames = options(ofKeyLease);
export const optionsOfQueue: OptionNames = options(ofQueue);
export const optionsOfConfig: OptionNames = options(ofConfig);
export const optionsOfGetOrSet: OptionNames = options(ofGetOrSet);
