import { useState } from "preact/hooks";
import type { ClusterInfo, Overview } from "../../src/http/api.ts";
import { call, Failure } from "../cluster/ask.ts";
import { cluster, type MemberState } from "../cluster/cluster.ts";
import { isMemberUp, type Quorums } from "../cluster/health.ts";
import { colors } from "../parts/chart.tsx";
import { Dialog } from "../parts/dialog.tsx";
import { bytes, count, duration, number } from "../parts/format.ts";

interface MembersProps {
  readonly members: readonly MemberState[];
  readonly info: ClusterInfo;
  readonly quorums: Quorums;
}

type Change =
  { readonly what: "lead" | "promote" | "remove"; readonly id: string } | { readonly what: "add" };

/** Shows each member's role and replication progress, with controls for membership changes. */
export function Members({ members, info, quorums }: MembersProps) {
  const [change, setChange] = useState<Change>();
  const close = (): void => setChange(undefined);
  return (
    <section>
      <div class="title">
        <h2>{cluster.isSharded ? `Members of shard ${cluster.sharding!.own}` : "Members"}</h2>
        {info.isDurable && (
          <button type="button" onClick={() => setChange({ what: "add" })}>
            Add a member
          </button>
        )}
      </div>
      <ul class="members">
        {members.map((member, colorIndex) => (
          <Member key={member.id} {...{ member, info, colorIndex, choose: setChange }} />
        ))}
      </ul>
      {change?.what === "add" && <Add info={info} close={close} />}
      {change?.what === "lead" && <TransferLeadership id={change.id} info={info} close={close} />}
      {change?.what === "promote" && <Promote id={change.id} quorums={quorums} close={close} />}
      {change?.what === "remove" && <Remove id={change.id} {...{ members, info, quorums, close }} />}
    </section>
  );
}

interface MemberProps {
  readonly member: MemberState;
  readonly info: ClusterInfo;
  readonly colorIndex: number;
  readonly choose: (change: Change) => void;
}

function Member({ member, info, colorIndex, choose }: MemberProps) {
  const { id, overview, info: about } = member;
  const leads = id === info.leader;
  const isVoter = about?.isVoter !== false;
  const isUp = isMemberUp(member, info.leader);
  const figures = overview?.figures;
  return (
    <li class={`member ${leads ? "leads" : ""} ${isUp ? "" : "away"}`}>
      <header>
        <i class="mark" style={isUp ? { background: `var(--member-${colorIndex % colors})` } : {}} />
        <h3>{id}</h3>
        <span class="role">{roleText(member, leads, isUp, info.leader !== undefined)}</span>
      </header>
      <dl>
        {overview?.trouble && (
          <>
            <dt>Not ready</dt>
            <dd>{overview.trouble}</dd>
          </>
        )}
        <dt>Replication</dt>
        <dd>{progressText(member, info)}</dd>
        <dt>Clients</dt>
        <dd>
          {about?.client ?? "address unknown"}
          {figures && `, ${count(figures.clients, "connected", "connected")}`}
        </dd>
        {figures && (
          <>
            <dt>Data</dt>
            <dd>{dataText(overview!, info)}</dd>
            <dt>Memory</dt>
            <dd>
              {bytes(figures.usedBytes)}
              {figures.usedBytesMax > 0 && ` of ${bytes(figures.usedBytesMax)}`}
            </dd>
            <dt>Disk</dt>
            <dd>{diskText(figures.disk, figures.logBytes)}</dd>
          </>
        )}
      </dl>
      {isUp && figures === undefined && (
        <p class="remark">No metrics: this browser cannot reach the member's HTTP port. Try reloading.</p>
      )}
      {info.isDurable && info.members.length > 1 && (
        <div class="buttons">
          {isVoter && !leads && isUp && info.leader !== undefined && (
            <button type="button" onClick={() => choose({ what: "lead", id })}>
              Make leader
            </button>
          )}
          {!isVoter && isUp && (
            <button type="button" onClick={() => choose({ what: "promote", id })}>
              Promote to voter
            </button>
          )}
          <button type="button" class="quiet" onClick={() => choose({ what: "remove", id })}>
            Remove
          </button>
        </div>
      )}
    </li>
  );
}

function roleText(
  { info, overview }: MemberState,
  leads: boolean,
  isUp: boolean,
  hasLeader: boolean,
): string {
  if (info?.isAwaited) return "waiting to join";
  if (!isUp) return "unreachable";
  if (leads) return "leader";
  if (info?.link === "loading") return "receiving a snapshot";
  if (overview?.role === "loading") return "loading data";
  if (!hasLeader) return "waiting for a leader";
  return info?.isVoter === false ? "learner" : "follower";
}

function progressText({ id, info, overview }: MemberState, { leader }: ClusterInfo): string {
  const entry = overview && `index ${number(overview.figures.appliedIndex)}`;
  if (id === leader) return entry ?? "complete log";
  const { lagEntries, lagBytes = 0, lagMs = 0 } = info ?? {};
  if (lagEntries === undefined) return entry ?? "unknown";
  if (info?.link === "lost" && lagEntries === 0) return "unknown";
  // While writes are in flight, followers always trail slightly, so a small lag counts as up to date.
  if (lagEntries === 0 || lagMs < lagThresholdMs) return `${entry ?? "complete log"}, up to date`;
  return `lag of ${count(lagEntries, "entry", "entries")} (${bytes(lagBytes)}, ${duration(lagMs)})`;
}

const lagThresholdMs = 250;

/** A member that is loading, or that restarted during an outage, has not applied all of its data: its key count would mislead. */
function dataText({ figures, role, trouble }: Overview, { leader }: ClusterInfo): string {
  if (role === "loading" || trouble.startsWith("LOADING")) return "loading";
  if (leader === undefined) return "unknown until a leader is elected";
  return `${count(figures.keys, "key")}, ${bytes(figures.dataBytes)}`;
}

function diskText(disk: string, logBytes: number): string {
  if (disk === "none") return "none (in-memory mode)";
  if (disk === "stalled") return disk;
  return disk === "ok" ? `OK, log size ${bytes(logBytes)}` : `failed (${disk})`;
}

/**
 * Sends a membership command to the leader. Just after an election it may reach the previous leader, whose
 * error reply names the new one.
 */
async function atLeader(...words: readonly string[]): Promise<void> {
  const leader = cluster.members.find(({ id }) => id === cluster.info?.leader);
  if (leader === undefined) throw new Failure("There is currently no leader. Try again.");
  // Just after the dashboard has loaded, the leader may be reachable although it has not been polled yet.
  if (leader.base === undefined || (leader.overview === undefined && cluster.hasFailed(leader.base)))
    throw new Failure(
      `This browser cannot reach the leader, ${leader.id}. Open the dashboard there, or use kvorum ${words[1]!.toLowerCase()}`,
    );
  await call(leader.base, 0, ...words);
}

interface ChangeProps {
  readonly id: string;
  readonly close: () => void;
}

function TransferLeadership({ id, info, close }: ChangeProps & { readonly info: ClusterInfo }) {
  return (
    <Dialog
      title={`Transfer leadership to ${id}?`}
      action="Transfer"
      close={close}
      act={() => atLeader("KVORUM", "TRANSFER", id)}
    >
      <p>
        {info.leader} transfers leadership once {id} has caught up. Requests are delayed by a few
        milliseconds, and none are lost.
      </p>
    </Dialog>
  );
}

/** Promotes a learner. Like `kvorum member promote`, it waits for one that is still catching up. */
async function promote(id: string): Promise<void> {
  for (let tries = 1; ; tries++) {
    try {
      return await atLeader("KVORUM", "PROMOTE", id);
    } catch (error) {
      if (tries === 50 || !(error instanceof Failure && error.message.startsWith("BUSY"))) throw error;
    }
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

function Promote({ id, quorums, close }: ChangeProps & { readonly quorums: Quorums }) {
  const voters = quorums.voters + 1;
  const majority = Math.floor(voters / 2) + 1;
  return (
    <Dialog title={`Promote ${id} to voter?`} action="Promote to voter" close={close} act={() => promote(id)}>
      <p>
        The cluster will have {voters} voters, and each write must reach the disks of {majority}.
        {voters % 2 === 0 &&
          " An even number of voters tolerates no more failures than one voter fewer, so consider adding another."}
      </p>
    </Dialog>
  );
}

function Remove({ id, members, info, quorums, close }: ChangeProps & MembersProps) {
  const [typed, setTyped] = useState("");
  const member = members.find((one) => one.id === id);
  const isVoter = member?.info?.isVoter !== false;
  const voters = quorums.voters - (isVoter ? 1 : 0);
  const alive = quorums.alive - (isVoter && member !== undefined && isMemberUp(member, info.leader) ? 1 : 0);
  const majority = Math.floor(voters / 2) + 1;
  const stops = isVoter && alive < majority;
  return (
    <Dialog
      {...{ title: `Remove ${id}?`, action: "Remove", isDangerous: true, close }}
      isBlocked={typed !== id || stops}
      act={async () => {
        if (id === info.leader) await atLeader("KVORUM", "TRANSFER");
        await removeAfterTransfer(id);
      }}
    >
      {stops ? (
        <p class="failure">
          Cannot remove this member: {voters} voters would remain with only {alive} reachable, so writes would
          stop. Start the unreachable voters first.
        </p>
      ) : (
        <>
          <p>
            {isVoter
              ? `The cluster will have ${voters} voters, of which ${voters - majority === 0 ? "none" : voters - majority} can fail.`
              : "This member is a learner, so the quorum does not change."}{" "}
            {id === info.leader && "Leadership is transferred first. "}
            The member shuts down, and its data directory cannot be reused in any cluster.
          </p>
          <label>
            Type {id} to confirm
            <input
              value={typed}
              onInput={(event) => setTyped(event.currentTarget.value)}
              autocomplete="off"
            />
          </label>
        </>
      )}
    </Dialog>
  );
}

/**
 * Removes a member that may have just been the leader. First waits up to 5 seconds for the dashboard to learn
 * of the new leader.
 */
async function removeAfterTransfer(id: string): Promise<void> {
  for (let tries = 0; cluster.info?.leader === id && tries < 50; tries++)
    await new Promise((resolve) => setTimeout(resolve, 100));
  await atLeader("KVORUM", "REMOVE", id);
}

function Add({ info, close }: { readonly info: ClusterInfo; readonly close: () => void }) {
  const [id, setId] = useState(nextId(info));
  const [address, setAddress] = useState("");
  const [votes, setVotes] = useState(true);
  const at = info.members.find((one) => one.id === info.leader)?.client ?? "HOST:PORT";
  const flag = votes ? "--join" : "--replica-of";
  return (
    <Dialog
      {...{ title: "Add a member", action: "Add member", close }}
      act={() => atLeader("KVORUM", "ADD", id, address, ...(votes ? [] : ["LEARNER"]))}
    >
      <label>
        Member ID
        <input value={id} onInput={(event) => setId(event.currentTarget.value)} required autocomplete="off" />
      </label>
      <label>
        Client address
        <input
          value={address}
          onInput={(event) => setAddress(event.currentTarget.value)}
          {...{ placeholder: "HOST:PORT", required: true, pattern: ".+:\\d+", autocomplete: "off" }}
        />
      </label>
      <label class="choice">
        <input type="checkbox" checked={votes} onChange={(event) => setVotes(event.currentTarget.checked)} />
        Promote to voter once it has caught up
      </label>
      <p>Then start the member on its host:</p>
      <pre>
        kvorum start --id {id || "ID"} --listen {address || "HOST:PORT"} {flag} {at}
      </pre>
    </Dialog>
  );
}

/** Suggests the next member ID, such as "n4" if n1 to n3 exist. */
function nextId({ members }: ClusterInfo): string {
  const numbers = members.map(({ id }) => Number(/^n(\d+)$/.exec(id)?.[1] ?? 0));
  return `n${Math.max(0, ...numbers) + 1}`;
}
