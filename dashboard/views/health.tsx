import type { Health } from "../../src/base/health.ts";

const classes = { ok: "good", warning: "warning", critical: "bad" } as const;

interface HealthProps {
  readonly health: Health;
  /** The text to show if there are no problems. */
  readonly summary?: string;
}

/** Shows the most severe problem as the headline, and lists the others below it. */
export function HealthBanner({ health: { severity, problems }, summary }: HealthProps) {
  const [first, ...others] = problems;
  return (
    <section class={`verdict ${classes[severity]}`} aria-live="polite">
      <h1>{headlineOf({ severity, problems })}</h1>
      <p>{first?.detail ?? summary}</p>
      {others.map(({ headline, detail }) => (
        <p key={headline + detail}>
          <strong>{headline}.</strong> {detail}
        </p>
      ))}
    </section>
  );
}

export function headlineOf({ problems }: Health): string {
  return problems[0]?.headline ?? "All is well";
}
