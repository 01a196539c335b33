import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { deployDir, ensureKubernetesTools } from "./image.ts";

/* The parts of deploy/kubernetes.yaml that are needed to create the pods. */

interface StatefulSet {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceName: string;
    readonly replicas: number;
    readonly template: { readonly spec: { readonly containers: readonly [Container] } };
  };
}

interface Container {
  readonly command: readonly string[];
  /** An entry without a value comes from an optional Secret, which the simulation does not provide. */
  readonly env: readonly { readonly name: string; readonly value?: string }[];
  readonly volumeMounts: readonly { readonly mountPath: string }[];
}

export interface Rule {
  readonly resources: readonly string[];
  readonly resourceNames?: readonly string[];
  readonly verbs: readonly string[];
}

export type Manifest = StatefulSet & { readonly rules: readonly Rule[] };

/** Returns the StatefulSet together with the rules of its Role. */
export function readManifest(): Manifest {
  const script = "import json, sys, yaml; print(json.dumps(list(yaml.safe_load_all(open(sys.argv[1])))))";
  const args = ["-c", script, join(deployDir, "kubernetes.yaml")];
  const text = execFileSync(join(ensureKubernetesTools(), "python"), args, { encoding: "utf8" });
  const documents: readonly (Manifest & { readonly kind: string })[] = JSON.parse(text);
  const [statefulSet, role] = ["StatefulSet", "Role"].map((name) =>
    documents.find(({ kind }) => kind === name),
  );
  if (statefulSet === undefined || role === undefined)
    throw new Error("the manifest must contain a StatefulSet and a Role");
  return { ...statefulSet, rules: role.rules };
}
