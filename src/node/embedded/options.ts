import type { Logger } from "../../platform/logger.ts";
import type { SettingNameOf } from "./option-name.ts";
import type { CheckedPolicy } from "./option-value.ts";
import type { NodeSettings, SingleNodeOption } from "./settings.ts";

/** The options of `startNode`: every setting, in camel case or under its documented name. */
export type NodeOptions = BothSpellings<NodeSettings> & HostOptions;

/** The options of `startCluster`. Its settings apply to every member. */
export type ClusterOptions = BothSpellings<Omit<NodeSettings, SingleNodeOption | "cache">> &
  HostOptions & {
    /** The number of members, from 1 to 9. The default is 3. */
    readonly nodes?: number | undefined;
  };

/** Makes a misspelled eviction policy in a call a compile error. */
export interface PolicyOptions<Policy extends string> {
  readonly maxmemoryPolicy?: CheckedPolicy<Policy> | undefined;
  readonly "maxmemory-policy"?: CheckedPolicy<Policy> | undefined;
}

/** The options that connect a node to the application that embeds it. */
export interface HostOptions {
  /** Receives the log messages; `console` is suitable. The default `loglevel` is then "info". */
  readonly logger?: Pick<Logger, "error" | "info" | "debug"> | undefined;
  /**
   * The variables from which to read further settings, such as `process.env`. The process' `KVORUM_ENGINE_VERSION_MAX`
   * is read even without it.
   */
  readonly environment?: Readonly<Record<string, string | undefined>> | undefined;
}

/** The settings that only `kvorum start` has, because each member of a shard is a process. */
export const supervisorSettings: readonly string[] = ["shards", "shard-port-step"];

type BothSpellings<Settings> = Settings & {
  readonly [Name in keyof Settings as SettingNameOf<Name> & string]: Settings[Name];
};
