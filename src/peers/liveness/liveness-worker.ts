import { parentPort, workerData } from "node:worker_threads";
import { limits } from "../../base/limits.ts";
import { systemClock, type Timer } from "../../platform/clock.ts";
import { silentLogger } from "../../platform/logger.ts";
import type { Certificates, MemberCertificates } from "../../platform/net/certificates.ts";
import { MemberDialer, memberVerification } from "../../platform/net/member-dialer.ts";
import { MemberNames } from "../../platform/net/member-names.ts";
import { systemDialer } from "../../platform/net/net-connect.ts";
import { systemRandom } from "../../platform/random.ts";
import type { NodeId } from "../../raft/types.ts";
import { encodeFrame } from "../codec.ts";
import { PeerLane } from "../lane.ts";
import { ClusterSecrets } from "../secrets.ts";
import { BusyDetector } from "./busy-detector.ts";
import type { Instruction, WorkerSetup } from "./liveness-thread.ts";
import { SharedStatus } from "./shared-status.ts";

/**
 * The program of the liveness thread. It keeps a connection to each member that the main thread is connected
 * to, and sends `busy` once per heartbeat interval while a command blocks the main thread.
 */
const { heartbeatMs, tls, activity, status: statusBuffer } = workerData as WorkerSetup;
const status = new SharedStatus(statusBuffer);
const lanes = new Map<NodeId, { readonly lane: PeerLane; readonly from: NodeId }>();
const certificates = tls && certificatesOf(tls.pem);
const tlsDialer = memberDialer();
/** Undefined while the main thread is idle. */
let sampling: Timer | undefined = startSampling();

parentPort!.on("message", (instruction: Instruction) => {
  if (instruction.type === "idle") {
    sampling?.cancel();
    sampling = instruction.isIdle ? undefined : startSampling();
    return;
  }
  if (instruction.type === "certificates") {
    Object.assign(certificates!, certificatesOf(instruction.pem));
    return;
  }
  lanes.get(instruction.id)?.lane.close();
  lanes.delete(instruction.id);
  if (instruction.type !== "connect") return;
  if (tlsDialer !== undefined) tlsDialer.mode = instruction.tlsMode;
  connect(instruction);
});

function startSampling(): Timer {
  const detector = new BusyDetector();
  takeSample(detector);
  return systemClock.every(heartbeatMs, () => takeSample(detector));
}

function takeSample(detector: BusyDetector): void {
  const { term, isLeader, ticks, commandMsMax } = status.read();
  const sample = { ticks, commandMsMax, command: Atomics.load(activity, 0) };
  if (!detector.isBusy(sample, systemClock.monotonicMs())) return;
  for (const [to, { lane, from }] of lanes) {
    const frame = encodeFrame({ type: "busy", from, to, term, isLeader });
    lane.send(frame, frame[0]!.length);
  }
}

// No command blocks this thread, so it needs fewer keepalives than the main thread to keep its connections.
systemClock.every(2 * limits.peerAliveMs, () => {
  for (const { lane } of lanes.values()) {
    // The other member sends no keepalives on this channel. The main thread decides when it is unreachable.
    lane.resetSilence();
    lane.tick();
  }
});

function connect({ id: to, address, ip, hello, secret }: Extract<Instruction, { type: "connect" }>): void {
  const dialer = tlsDialer ?? systemDialer;
  const lane = new PeerLane({
    channel: "liveness",
    secrets: new ClusterSecrets(secret),
    dialer: { connect: (options) => dialer.connect({ ...options, ip }) },
    clock: systemClock,
    random: systemRandom,
    hello: () => ({ ...hello, nonce: systemRandom.bytes(16).toString("hex") }),
    addresses: () => [address],
    authorize: ({ id, cluster }) =>
      id === to && cluster === hello.cluster ? undefined : `${id} is at that address, not ${to}`,
    // The main thread connects to the same address, and logs any failure.
    opened() {},
    lost() {},
    failed() {},
  });
  lanes.set(to, { lane, from: hello.id });
}

function memberDialer(): MemberDialer | undefined {
  if (tls === undefined) return undefined;
  const verification = memberVerification(new MemberNames(certificates!, tls.memberNames), silentLogger);
  return new MemberDialer(systemDialer, certificates!, verification, "yes");
}

function certificatesOf({ options, fallback }: MemberCertificates): MemberCertificates {
  return { options: withBuffers(options), fallback: fallback && withBuffers(fallback) };
}

/** Restores the Buffers in `pem`, which arrive from another thread as plain Uint8Arrays. */
function withBuffers(pem: Certificates["options"]): Certificates["options"] {
  const entries = Object.entries(pem).map(([name, bytes]) => [name, Buffer.from(bytes as Uint8Array)]);
  return Object.fromEntries(entries) as Certificates["options"];
}
