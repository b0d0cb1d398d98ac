/**
 * An OpenFeature provider. Each key under a prefix is a flag, which is evaluated in local memory:
 *
 *     node dist/examples/openfeature.js
 *     redis-cli set features/new-checkout true
 *
 * Values are JSON or plain text, so a string flag such as "42" needs its quotes. Flag names cannot contain a slash.
 */
import { isDeepStrictEqual } from "node:util";
import {
  ErrorCode,
  type JsonValue,
  OpenFeature,
  OpenFeatureEventEmitter,
  type Provider,
  ProviderEvents,
  type ResolutionDetails,
  StandardResolutionReasons,
} from "@openfeature/server-sdk";
import { KvClient, type LiveConfig, type Namespace } from "kvorum";

type Flags = Record<string, JsonValue>;
type Resolve = <T>(flag: string, defaultValue: T) => Promise<ResolutionDetails<T>>;

export class KvorumProvider implements Provider {
  readonly metadata: Provider["metadata"] = { name: "kvorum" };
  readonly runsOn = "server";
  readonly events: OpenFeatureEventEmitter = new OpenFeatureEventEmitter();
  readonly resolveBooleanEvaluation: Resolve = this.#resolver("boolean");
  readonly resolveStringEvaluation: Resolve = this.#resolver("string");
  readonly resolveNumberEvaluation: Resolve = this.#resolver("number");
  readonly resolveObjectEvaluation: Resolve = this.#resolver("object");
  readonly #open: () => Promise<LiveConfig<Flags>>;
  #config: Promise<LiveConfig<Flags>> | undefined;
  #flags: Flags = {};

  /** The client stays open when the provider is closed. */
  constructor(client: Namespace, prefix: string) {
    this.#open = () => client.config<Flags>(prefix);
  }

  async initialize(): Promise<void> {
    this.#config = this.#open();
    this.#follow(await this.#config).catch(({ message }: Error) =>
      this.events.emit(ProviderEvents.Error, { message }),
    );
  }

  async onClose(): Promise<void> {
    // `initialize` may still be running, and reports its own failure.
    const config = await this.#config?.catch(() => undefined);
    await config?.close();
  }

  /** During an outage, the last flags stay in effect until the watch resumes. */
  async #follow(config: LiveConfig<Flags>): Promise<void> {
    this.#flags = config.current;
    for await (const flags of config.changes()) {
      const names = Object.keys({ ...this.#flags, ...flags });
      const flagsChanged = names.filter((name) => !isDeepStrictEqual(this.#flags[name], flags[name]));
      this.#flags = flags;
      if (flagsChanged.length > 0) this.events.emit(ProviderEvents.ConfigurationChanged, { flagsChanged });
    }
  }

  #resolver(type: "boolean" | "string" | "number" | "object"): Resolve {
    return async <T>(flag: string, defaultValue: T): Promise<ResolutionDetails<T>> => {
      const value = Object.hasOwn(this.#flags, flag) ? this.#flags[flag] : null;
      const failure = { value: defaultValue, reason: StandardResolutionReasons.ERROR };
      if (value === null)
        return { ...failure, errorCode: ErrorCode.FLAG_NOT_FOUND, errorMessage: `${flag} is not set` };
      if (typeof value !== type)
        return {
          ...failure,
          errorCode: ErrorCode.TYPE_MISMATCH,
          errorMessage: `${flag} is not of type ${type}`,
        };
      return { value: structuredClone(value) as T, reason: StandardResolutionReasons.STATIC };
    };
  }
}

async function main(): Promise<void> {
  await using client = new KvClient(process.env.KVORUM_CONNECT);
  const stopped = new Promise((resolve) => process.once("SIGINT", resolve).once("SIGTERM", resolve));
  const features = OpenFeature.getClient();
  const show = async (): Promise<void> => {
    const { value, reason } = await features.getBooleanDetails("new-checkout", false);
    console.log(`new-checkout is ${value} (${reason})`);
  };
  await OpenFeature.setProviderAndWait(new KvorumProvider(client, "features/"));
  features.addHandler(ProviderEvents.ConfigurationChanged, show);
  await show();
  await stopped;
  await OpenFeature.close();
}

if (import.meta.main) void main();
