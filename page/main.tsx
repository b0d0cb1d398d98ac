import { render } from "preact";
import { useEffect, useState } from "preact/hooks";
import "uplot/dist/uPlot.min.css";
import { cluster } from "./cluster/cluster.ts";
import { login } from "./cluster/login.ts";
import { healthOf } from "./cluster/verdict.ts";
import { useSignal } from "./parts/signal.ts";
import "./style.css";
import { ChangesPage } from "./views/changes.tsx";
import { HealthBanner, headlineOf } from "./views/health.tsx";
import { KeysPage } from "./views/keys.tsx";
import { LoginDialog, LoginPage } from "./views/login.tsx";
import { OverviewPage } from "./views/overview.tsx";
import { SlowPage } from "./views/slow.tsx";

const views = {
  cluster: { name: "Cluster", show: OverviewPage },
  keys: { name: "Keys", show: KeysPage },
  changes: { name: "Changes", show: ChangesPage },
  slow: { name: "Slow commands", show: SlowPage },
} as const;

function Page() {
  const { failure, facts, members } = useSignal(cluster);
  const { user, isAsking } = useSignal(login);
  const [place, setPlace] = useState(location.hash);
  useEffect(() => {
    const moved = (): void => setPlace(location.hash);
    addEventListener("hashchange", moved);
    return () => removeEventListener("hashchange", moved);
  }, []);
  const name = place.slice(1).split("/")[0]! as keyof typeof views;
  const { show: View } = views[name] ?? views.cluster;
  const isStranger = failure?.status === 401;
  // Only the figures of the cluster need INFO: the other views go by the rights of their own commands.
  const lacksFigures = failure?.needsLogin === true && !isStranger;
  const health = facts && healthOf(members, facts);
  const isUnreachable = failure !== undefined && !failure.needsLogin && !isStranger;
  const headline = health ? headlineOf(health) : isUnreachable ? "No member answers" : undefined;
  // The title keeps a background tab up to date, whichever view it shows.
  useEffect(() => {
    document.title = headline === undefined ? "kvorum" : `${headline} · kvorum`;
  }, [headline]);
  return (
    <>
      <header class="top">
        <a class="brand" href="#cluster">
          kvorum
        </a>
        <nav>
          {Object.entries(views).map(([path, view]) => (
            <a key={path} href={`#${path}`} aria-current={view.show === View ? "page" : undefined}>
              {view.name}
            </a>
          ))}
        </nav>
        {!isStranger && (
          <button type="button" class="quiet" onClick={() => (user === "" ? login.ask(true) : login.end())}>
            {user === "" ? "Log in" : `Log out ${user}`}
          </button>
        )}
      </header>
      <main>
        {health?.severity === "critical" && View !== OverviewPage && <HealthBanner health={health} />}
        {facts !== undefined || (lacksFigures && View !== OverviewPage) ? (
          <View />
        ) : isStranger ? (
          <LoginPage />
        ) : lacksFigures ? (
          <section class="verdict warning">
            <h1>The figures are for users who may use INFO</h1>
            <p>
              The user {user || "default"} may not. <a href="#keys">Keys</a> and the other views show what its
              rights allow.
            </p>
          </section>
        ) : (
          failure !== undefined && (
            <section class="verdict bad">
              <h1>No member answers</h1>
              <p>The last try: {failure.message}. The page goes on trying.</p>
            </section>
          )
        )}
      </main>
      {isAsking && <LoginDialog close={() => login.ask(false)} />}
    </>
  );
}

cluster.start();
render(<Page />, document.getElementById("page")!);
