import { useEffect, useRef } from "preact/hooks";
import uPlot from "uplot";
import { clock } from "./format.ts";

export interface Line {
  readonly name: string;
  /** The index of the line's colour in the member palette (`--member-N`). */
  readonly colorIndex: number;
  /**
   * One value per timestamp. The line continues across undefined, where there was nothing to measure, and has
   * a gap at null, where the member did not report.
   */
  readonly values: readonly (number | null | undefined)[];
}

interface ChartProps {
  readonly title: string;
  /** The current value, shown in large type. */
  readonly now: string;
  /** How old `now` is, if it is not current. */
  readonly age?: string;
  readonly remark: string;
  /** The timestamps of the x axis, in Unix seconds. */
  readonly times: readonly number[];
  readonly lines: readonly Line[];
  readonly format: (value: number) => string;
}

/** The number of colors in the member palette. */
export const colors = 7;
const height = 150;
/** Axis steps that the formats show without rounding. */
const steps = [0.1, 1, 10, 100, 1e3, 1e4, 1e5, 1e6].flatMap((unit) => [unit, 2 * unit, 5 * unit]);

/** A time series chart with one line per member. Hovering shows the values at that time. */
export function Chart({ title, now, age, remark, times, lines, format }: ChartProps) {
  const container = useRef<HTMLDivElement>(null);
  const caption = useRef<HTMLParagraphElement>(null);
  const plot = useRef<uPlot | undefined>(undefined);
  const shown = useRef({ lines, format, remark });
  shown.current = { lines, format, remark };
  const names = lines.map(({ name }) => name).join(" ");

  useEffect(() => {
    // The refs are cleared before the cleanup runs, while the chart can still report its cursor.
    const [element, text] = [container.current!, caption.current!];
    const reportCursor = (chart: uPlot): void => {
      const { idx } = chart.cursor;
      const { lines, format, remark } = shown.current;
      const values = lines.flatMap(({ name, values }) => {
        const value = values[idx ?? -1];
        return value === null || value === undefined ? [] : [`${name} ${format(value)}`];
      });
      const time = chart.data[0][idx ?? -1];
      text.textContent =
        time === undefined ? remark : `${clock(time * 1000)}: ${values.join(" · ") || "no data"}`;
    };
    const chart = new uPlot(
      {
        ...{ width: element.clientWidth, height, legend: { show: false }, padding: [8, 14, 0, 0] },
        cursor: { y: false, points: { size: 6 }, drag: { x: false, y: false } },
        scales: { y: { range: (_, __, max) => [0, Math.max((max || 1) * 1.1, 0.3)] } },
        axes: [
          {
            ...{ stroke: () => color("--soft"), font: "11px system-ui", size: 24, space: 56 },
            ...{ grid: { show: false }, ticks: { show: false }, incrs: [60, 120, 300] },
            values: (_, seconds) => seconds.map((second) => clock(second * 1000).slice(0, 5)),
          },
          {
            ...{ stroke: () => color("--soft"), font: "11px system-ui", size: 56, space: 24, incrs: steps },
            ...{ grid: { stroke: () => color("--line"), width: 1 }, ticks: { show: false } },
            values: (_, values) => values.map((value) => shown.current.format(value)),
          },
        ],
        series: [
          {},
          ...shown.current.lines.map((line) => ({
            ...{ label: line.name, width: 1.5 },
            points: {
              show: false,
              filter: sparseSamples,
              size: 4,
              fill: () => color(`--member-${line.colorIndex}`),
            },
            stroke: () => color(`--member-${line.colorIndex}`),
          })),
        ],
        hooks: { setCursor: [reportCursor] },
      },
      [[], ...shown.current.lines.map(() => [])],
      element,
    );
    plot.current = chart;
    const sizes = new ResizeObserver(() => chart.setSize({ width: element.clientWidth, height }));
    sizes.observe(element);
    const theme = matchMedia("(prefers-color-scheme: dark)");
    const redraw = (): void => chart.redraw();
    theme.addEventListener("change", redraw);
    return () => {
      theme.removeEventListener("change", redraw);
      sizes.disconnect();
      chart.destroy();
    };
  }, [names]);

  useEffect(() => {
    plot.current?.setData([times, ...lines.map(({ values }) => values)] as uPlot.AlignedData);
  });

  return (
    <section class="chart">
      <h3>{title}</h3>
      <p class="figure">
        {now} {age && <span class="remark">{age}</span>}
      </p>
      <div
        ref={container}
        role="img"
        aria-label={`${title} over the last few minutes: ${age || "currently"} ${now}`}
      />
      <p class="remark" ref={caption}>
        {remark}
      </p>
    </section>
  );
}

/** Returns the indexes of values next to a missing one. Points mark them, to show what was measured. */
function sparseSamples({ data }: uPlot, series: number): number[] {
  const values = data[series]!;
  const isMissing = (at: number): boolean => at in values && typeof values[at] !== "number";
  return Array.from(data[0], (_, at) => at).filter(
    (at) => !isMissing(at) && (isMissing(at - 1) || isMissing(at + 1)),
  );
}

function color(name: string): string {
  return getComputedStyle(document.documentElement).getPropertyValue(name);
}
