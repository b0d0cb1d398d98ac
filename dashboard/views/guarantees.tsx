import type { ClusterInfo } from "../../src/http/api.ts";
import type { Quorums } from "../cluster/health.ts";

interface GuaranteesProps {
  readonly info: ClusterInfo;
  readonly quorums: Quorums;
}

/** Explains what the current quorum sizes (N voters, write quorum W, read quorum R) guarantee. */
export function Guarantees({ info, quorums }: GuaranteesProps) {
  const { voters, writes, reads, alive, spare } = quorums;
  return (
    <section>
      <h2>Guarantees</h2>
      <dl class="quorums">
        <div>
          <dt>N</dt>
          <dd>{voters}</dd>
        </div>
        <div>
          <dt>W</dt>
          <dd>{writes}</dd>
        </div>
        <div>
          <dt>R</dt>
          <dd>{reads}</dd>
        </div>
      </dl>
      <ul class="promises">
        <li>{writeText(info, quorums)}</li>
        <li>{readTexts[info.readMode]}</li>
        <li>
          {info.leader === undefined || spare < 0
            ? `${alive} of ${voters} voters are available. Writes are rejected, but stale reads still work.`
            : voters === 1
              ? "There is only one voter: if it goes down, the cluster is unavailable."
              : `${alive} of ${voters} voters are available. ${spare === 0 ? "Writes stop if one more fails." : `${spare === 1 ? "One" : spare} more can fail.`}`}
        </li>
      </ul>
    </section>
  );
}

function writeText({ isDurable }: ClusterInfo, { voters, writes }: Quorums): string {
  if (!isDurable) return "Acknowledged writes are kept in memory only and are lost on restart.";
  if (voters === 1)
    return "A write is acknowledged once it is on disk. It does not survive the loss of that disk.";
  const lost = writes - 1;
  return `A write is acknowledged once it is on the disks of ${writes} of ${voters} voters. It survives the loss of ${lost === 1 ? "any one disk" : `any ${lost} disks`}.`;
}

/** The guarantee of each default read mode. Individual clients can choose a different mode. */
const readTexts = {
  linearizable:
    "Reads are linearizable: on any member, a read sees every write acknowledged before it started.",
  lease:
    "A read uses its member's lease, and sees every write acknowledged before it started unless a clock stops.",
  quorum: "A read consults R voters and sees every write acknowledged before it started.",
  stale: "A read is served locally by one member and may miss other clients' latest writes.",
} as const;
