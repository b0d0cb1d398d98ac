import { resolve } from "node:path";
import { eachAddress, isLoopback, type ListenAddress } from "../../../base/address.ts";
import { introducedIn, rulesAt } from "../../../engine/version.ts";
import { bindAddressesOf, bindCovers } from "../../../settings/bind-addresses.ts";
import type { SettingChanges } from "../../../settings/settings.ts";
import {
  allSettings,
  formatValue,
  type Setting,
  type SettingValues,
  settings,
} from "../../../settings/table.ts";
import { redisTopologyOf } from "../../cluster/topology.ts";
import type { ServerContext } from "../../context.ts";

/** A CONFIG parameter: a setting under its name or one of its aliases. */
export interface Parameter {
  readonly name: string;
  readonly setting: Setting;
  /** Whether only the exact name matches in CONFIG GET, and no pattern. */
  readonly isHidden: boolean;
}

export const parameters: readonly Parameter[] = allSettings
  .filter(({ isSecret, scope }) => !(isSecret && scope === "start"))
  .flatMap((setting) => [
    {
      name: setting.name,
      setting,
      isHidden: setting.isHidden ?? (setting.scope === "start" && settings.includes(setting)),
    },
    ...(setting.aliases ?? []).map((name) => ({ name, setting, isHidden: false })),
  ]);

const byName: ReadonlyMap<string, Parameter> = new Map(parameters.map((each) => [each.name, each]));

/** Finds a parameter by its name, ignoring case. */
export function parameterNamed(name: string): Parameter | undefined {
  return byName.get(name.toLowerCase());
}

/** Getters for the settings whose current value is stored outside `Settings`. */
const liveValues: { readonly [Key in keyof SettingValues]?: (server: ServerContext) => SettingValues[Key] } =
  {
    port: ({ port }) => port,
    bind: ({ clientPort }) => clientPort.binding.bind,
    isClusterEnabled: (server) => redisTopologyOf(server)?.isCluster === true,
    appendonly: ({ replica }) => (replica.persistence === undefined ? "no" : "yes"),
    fsync: ({ replica, settings: current }) => replica.persistence?.fsync ?? current.fsync,
    dir: ({ replica, settings: { data, id } }) =>
      resolve(replica.persistence ? data || `kvorum-data/${id}` : "."),
    databases: ({ engineSettings }) => engineSettings.databases,
    etcdDatabase: ({ replica }) => replica.store.etcdDatabase,
    scriptMsMax: ({ replica }) => replica.store.scripting.limitMs,
  };

/**
 * Returns the value that CONFIG GET reports, as latin1 text. Returns undefined for a startup-only setting
 * that was not passed to the server (possible with `startNode`), because its default might not be the value
 * in use.
 */
export function readParameter({ setting }: Parameter, server: ServerContext): string | undefined {
  const { key, scope } = setting;
  if (
    scope === "start" &&
    settings.includes(setting) &&
    !liveValues[key] &&
    server.settings.initial[key] === undefined
  )
    return undefined;
  return String(formatValue(setting, liveValues[key]?.(server) ?? server.settings[key], "config"));
}

/** Checks well-formed values against the state of this node. Returns the reason if it cannot accept them. */
export function rejectionOf(
  changes: SettingChanges,
  { settings: current, replica, parts }: ServerContext,
): string | undefined {
  const { maxclients = 0, appendonly, loglevel = current.loglevel } = changes;
  if (maxclients > current.maxclientsMax)
    return `The operating system is not able to handle the specified number of clients, try with ${current.maxclientsMax}`;
  // `appendonly` has no effect: a node with a data directory always keeps a log, and accepts yes and no.
  if (appendonly === "yes" && replica.persistence === undefined) return "only no is possible here";
  if (changes.maxmemoryDatabases?.length && !rulesAt(replica.store.version).databaseLimits)
    return `it needs engine version ${introducedIn.databaseLimits}: upgrade all members, and remove engine-version-max`;
  if (loglevel !== current.loglevel && parts.logger.setLevel === undefined)
    return "the program that embeds this node controls its logger";
  return undefined;
}

/**
 * Returns the reason if `bind` in `changes` would leave a port exposed that it has to cover, or expose the node without
 * authentication. The new address is opened before the other changes apply, so the protection must hold both before and after them.
 */
export function bindRejectionOf(
  changes: SettingChanges,
  { settings: current, access }: ServerContext,
): string | undefined {
  const { bind } = changes;
  if (bind === undefined) return undefined;
  const uncovered = (current.initial.boundPorts ?? []).filter((name) =>
    eachAddress((current[parameterNamed(name)!.setting.key] || current.listen) as ListenAddress).some(
      ({ host }) => !isLoopback(host) && !bindCovers(bind, host),
    ),
  );
  if (uncovered.length > 0)
    return `${uncovered.join(", ")} would stay open on the previous addresses; restart with the new bind, or with an address for each`;
  const exposed = bindAddressesOf(bind).find(({ host }) => !isLoopback(host));
  const hasPassword = access.needsPassword && changes.requirepass !== "";
  const needsCertificate =
    current.tlsAuthClients === "yes" &&
    (changes.tlsAuthClients ?? "yes") === "yes" &&
    current.tlsPlain !== "yes";
  if (exposed === undefined || hasPassword || needsCertificate || current.insecure) return undefined;
  return `${exposed.host} can be reached from other machines; set requirepass first, or restart with --insecure`;
}

/** Returns the reason if the node cannot use the TLS settings that would result from `changes`. */
export function tlsRejectionOf(
  changes: SettingChanges,
  { settings: current, parts }: ServerContext,
): string | undefined {
  if (parts.checkTls === undefined) return "this node was started without TLS: restart it with tls-cert-file";
  return parts.checkTls({ ...current, ...changes });
}

/** Returns Redis' error reply for a parameter that CONFIG SET cannot change. */
export function setFailure(name: string, reason: string): string {
  return `ERR CONFIG SET failed (possibly related to argument '${name}') - ${reason}`;
}
