import { type GivenValues, ranks } from "../given-values.ts";
import { isMadeByPlatform } from "../ignored-variables.ts";
import { settings } from "../table.ts";
import type { Environment } from "../variables.ts";
import { type Directive, hasNodeData } from "./directive.ts";
import { etcdCounterparts, isEtcdOption } from "./etcd.ts";

const prefix = "ETCD_";
const defaultDirectory = "kvorum-data/n1";

/**
 * Returns the ETCD_… variables to apply. They may be meant for an etcd in the same environment, so they apply
 * only if the node is configured in etcd's terms (see `whyIgnored`). Otherwise this warns about them.
 */
export function etcdVariables(
  environment: Environment,
  others: readonly Directive[],
  given: GivenValues,
): Directive[] {
  const all = Object.entries(environment).flatMap(([source, value]): Directive[] => {
    const name = source.slice(prefix.length).toLowerCase().replaceAll("_", "-");
    if (!source.startsWith(prefix) || !value || isMadeByPlatform(source, value)) return [];
    return [{ dialect: "etcd", name, args: [value.trim()], source, rank: ranks.variable }];
  });
  const reason = whyIgnored(environment, others, given);
  const directives = all.filter(({ name }) => isEtcdOption(name));
  if (reason === undefined) {
    const unknown = all.filter((each) => !directives.includes(each)).map(({ source }) => source);
    if (unknown.length > 0)
      given.warnings.push(`ignored variables that are not options of etcd: ${unknown.join(", ")}`);
    return directives;
  }
  if (directives.length > 0)
    given.warnings.push(
      `etcd's variables are ignored, because ${reason}: ${directives.map(describe).join(", ")}`,
    );
  return [];
}

/** Returns why the variables seem to be meant for another program, or undefined if they apply. */
function whyIgnored(
  environment: Environment,
  others: readonly Directive[],
  given: GivenValues,
): string | undefined {
  const ownNames =
    others.length > 0 ? ["etcd-listen"] : ["etcd-listen", "id", "data", "cluster", "join", "replica-of"];
  const own = ownNames.find((name) => given.has(name));
  if (own !== undefined) return `${own} is set by ${given.get(own)!.source}`;
  if (others.length > 0) return undefined;
  // A container has no other etcd, and images of etcd may supply the listen URLs themselves.
  const isContainerMember = environment.KVORUM_DEFAULT_ETCD_LISTEN && environment.ETCD_INITIAL_CLUSTER;
  if (!environment.ETCD_LISTEN_CLIENT_URLS && !isContainerMember) return "ETCD_LISTEN_CLIENT_URLS is not set";
  const directory = environment.ETCD_DATA_DIR || `kvorum-data/${environment.ETCD_NAME || "n1"}`;
  // Another member of a local cluster may be the node in the default directory.
  if (hasNodeData(directory) || /(?:^|,)n1=/.test(environment.ETCD_INITIAL_CLUSTER ?? "")) return undefined;
  return hasNodeData(defaultDirectory) ? `a node has its data in ${defaultDirectory}` : undefined;
}

function describe({ name, source }: Directive): string {
  if (name === "config-file") return `${source} (use KVORUM_CONFIG)`;
  const counterpart = settings.find((setting) => setting.name === etcdCounterparts.get(name));
  return counterpart === undefined ? source : `${source} (use ${counterpart.variable})`;
}
