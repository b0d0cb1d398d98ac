import type { ClusterKind } from "./cluster.ts";

/** Debian's etcd with default durability: it syncs every write on a majority before responding. */
export const etcdVoters: ClusterKind = {
  name: "etcd",
  command: ({ id, port, peerPort, folder }, specs) => [
    ...["etcd", "--name", id, "--data-dir", folder, "--log-level", "error"],
    ...["--listen-client-urls", url(port), "--advertise-client-urls", url(port)],
    ...["--listen-peer-urls", url(peerPort), "--initial-advertise-peer-urls", url(peerPort)],
    ...["--initial-cluster", specs.map((spec) => `${spec.id}=${url(spec.peerPort)}`).join(",")],
    // Long runs exceed the default quota. Production clusters of any size raise it too.
    ...["--quota-backend-bytes", String(8 * 1024 ** 3)],
  ],
  serves: (port) => etcdCall(port, "kv/range", { key: Buffer.from("no such key").toString("base64") }),
  leads: async (port) => {
    const { header, leader } = (await etcdCall(port, "maintenance/status", {})) as Status;
    return leader === header.member_id;
  },
};

interface Status {
  readonly header: { readonly member_id: string };
  readonly leader?: string;
}

function url(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** Calls etcd through its JSON gateway, which is adequate for occasional requests. */
export async function etcdCall(port: number, method: string, request: object): Promise<unknown> {
  const response = await fetch(`${url(port)}/v3/${method}`, {
    method: "POST",
    body: JSON.stringify(request),
  });
  if (!response.ok) throw new Error(`etcd answers ${method} with ${await response.text()}`);
  return response.json();
}
