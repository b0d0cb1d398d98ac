// The names of consumers, which the dashboard reads. This file must not depend on Node.js.

/** The process that a consumer runs in. `client` is the option `name` of its `KvClient`. */
export interface Origin {
  readonly host: string;
  readonly client: string;
}

/** `id` is 16 random hex digits. The host comes first, because a client's name may have the reserved prefix `kvorum:`. */
export function consumerNameOf({ host, client }: Origin, id: string): string {
  return `${host}/${client}/${id}`;
}

/** Returns undefined for a name that `consumerNameOf` has not created. */
export function parseConsumerName(name: string): (Origin & { readonly id: string }) | undefined {
  const [, host, client, id] = /^([^/]*)\/(.*)\/([0-9a-f]{16})$/s.exec(name) ?? [];
  return id === undefined ? undefined : { host: host!, client: client!, id };
}
