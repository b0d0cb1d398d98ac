import { defaultUser } from "../engine/state/users/users.ts";
import type { ServerContext } from "../server/context.ts";
import { metricsOf } from "./metrics.ts";

/** Describes the port of `metrics-listen`, which serves only metrics and health checks. */
export interface MetricsPort {
  /** Whether clients may connect without TLS, whatever the other ports require. */
  readonly allowsPlain: boolean;
  /** Renders etcd's metrics; undefined without an etcd port. */
  readonly etcdMetrics: (() => string) | undefined;
}

/** Renders kvorum's and etcd's metrics. Those that both have appear once. */
export function allMetricsOf(server: ServerContext, { etcdMetrics }: MetricsPort): string {
  const families = `${metricsOf(server)}${etcdMetrics?.() ?? ""}`.split(/^(?=# HELP )/m);
  return [...new Map(families.map((family) => [family.split(" ", 3)[2], family])).values()].join("");
}

/** Whether authentication was enabled with etcd's API, which does not apply to etcd's metrics port. */
export function usesEtcdAuthentication({ access: { users } }: ServerContext): boolean {
  return users.has("root") && !users.get(defaultUser)!.rules.isOn;
}
