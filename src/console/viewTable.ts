import type { ComponentType } from "preact";
import { forAdmins } from "./adminGate.tsx";
import { ChartsView } from "./charts/chartsView.tsx";
import { ConfigurationView } from "./configuration/configurationView.tsx";
import { EnsembleView } from "./ensemble/ensembleView.tsx";
import { LeftOut, ServersView } from "./gateway/serversView.tsx";
import { SessionsView } from "./sessions/sessionsView.tsx";
import { TransactionsView } from "./transactions/transactionsView.tsx";
import { TreeView } from "./tree/treeView.tsx";

/** A view of the console, which the navigation leads to. */
interface View {
  /** Its part of the address: `#/name`. */
  readonly name: string;
  /** What the navigation calls it. */
  readonly title: string;
  readonly Body: ComponentType;
}

/** All views, in the order of the navigation. The first one is what a visitor sees. */
export const views: readonly View[] = [
  { name: "tree", title: "Tree", Body: TreeView },
  { name: "ensemble", title: "Ensemble", Body: EnsembleView },
  { name: "transactions", title: "Transactions", Body: forAdmins(TransactionsView) },
  { name: "sessions", title: "Sessions", Body: forAdmins(SessionsView) },
  { name: "charts", title: "Charts", Body: ChartsView },
  { name: "configuration", title: "Configuration", Body: forAdmins(ConfigurationView) },
];

/**
 * The views of `zabra console`, which has no feed. A link to one that needs a feed leads to a word on that.
 */
export const gatewayViews: readonly View[] = views.map((view) =>
  view.name === "tree" ? view : { ...view, Body: view.name === "ensemble" ? ServersView : LeftOut },
);
