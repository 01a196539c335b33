// Renders the package's entry points as Markdown with TypeDoc: node render.mjs OUT_DIR PAGE=SOURCE_FILE...
// Writes OUT_DIR/PAGE.md for each entry point, and OUT_DIR/reexports.json. scripts/docs/javascriptApi.ts runs
// this script. It lives in this directory so that it resolves the TypeDoc and TypeScript installed here.
import { writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import { Application, Comment, Converter, ReflectionKind, TSConfigReader, TypeScript } from "typedoc";

const [outDir, ...entryArgs] = process.argv.slice(2);
const entries = entryArgs.map((arg) => arg.split("="));

/**
 * The types that appear in public signatures but are not exported. TypeDoc warns if one is missing here,
 * which fails the run.
 */
const unexportedTypes = [
  { page: "client", file: "src/client/node/tls.ts", names: ["Pem"] },
  { page: "client", file: "src/client/operationCodec.ts", names: ["CreateParams"] },
  { page: "client", file: "src/client/recipes/keepSession.ts", names: ["Task", "SessionFactory"] },
  { page: "testing", file: "src/testing/cluster/types.ts", names: ["ActiveFault", "ConnectionEvent"] },
  { page: "testing", file: "src/testing/events.ts", names: ["TreeChange", "EvictionMarker"] },
  { page: "testing", file: "src/testing/control/remoteServer.ts", names: ["MemberInfo"] },
  { page: "protocol", file: "protocol/jute/reader.ts", names: ["BufferCopier"] },
  { page: "protocol", file: "protocol/jute/strings.ts", names: ["NodeBytes"] },
  {
    page: "zabra",
    file: "src/server/log/embeddedLogger.ts",
    names: ["MessageFirstLog", "MessageFirstMethod"],
  },
  { page: "zabra", file: "src/server/log/logger.ts", names: ["LogMethod"] },
  { page: "zabra", file: "src/server/log/levels.ts", names: ["LOG_LEVELS"] },
];

const app = await Application.bootstrapWithPlugins(
  {
    entryPoints: entries.map(([, file]) => file),
    tsconfig: fileURLToPath(new URL("tsconfig.json", import.meta.url)),
    plugin: [fileURLToPath(import.meta.resolve("typedoc-plugin-markdown"))],
    out: outDir,
    router: "module",
    readme: "none",
    logLevel: "Warn",
    disableSources: true,
    disableGit: true,
    // The build has already type-checked the sources.
    skipErrorChecking: true,
    excludeExternals: true,
    excludeInternal: true,
    excludeProtected: true,
    groupOrder: ["Functions", "Interfaces", "Type Aliases", "Classes", "Variables", "Properties", "*"],
    sort: ["kind", "source-order"],
    sortEntryPoints: false,
    hidePageHeader: true,
    hidePageTitle: true,
    hideBreadcrumbs: true,
    useCodeBlocks: true,
    expandObjects: true,
    // Names such as `queue` and `Queue` have the same heading slug, so links need explicit anchors.
    useHTMLAnchors: true,
    anchorPrefix: "api-",
    parametersFormat: "table",
    propertiesFormat: "table",
    typeDeclarationFormat: "table",
    tableColumnSettings: { hideInherited: true, hideModifiers: true, hideOverrides: true, hideSources: true },
  },
  [new TSConfigReader()],
);

/** The exports that each page does not describe itself. */
const reexports = [];

function nameModules(project) {
  for (const [index, module] of project.children.entries()) {
    module.name = entries[index][0];
    module.comment = undefined;
  }
}

/** Replaces TypeDoc's section for each re-export by an entry in `reexports`. */
function extractReexports(project) {
  for (const reference of project.getReflectionsByKind(ReflectionKind.Reference)) {
    const target = reference.getTargetReflectionDeep();
    reexports.push({
      page: reference.parent.name,
      name: reference.name,
      targetPage: target.parent.name,
    });
    project.removeReflection(reference);
  }
}

/** Lists the main entry point's lazy-loading wrappers as re-exports of the client's functions. */
function extractLazyWrappers(project) {
  const [main, client] = ["zabra", "client"].map((name) => project.getChildByName([name]));
  for (const wrapper of main.getChildrenByKind(ReflectionKind.Variable)) {
    const { name } = wrapper;
    if (client.getChildByName([name]) === undefined) continue;
    reexports.push({ page: main.name, name, targetPage: client.name });
    project.removeReflection(wrapper);
  }
}

/** Reduces each error subclass to its description. The members are described under `ZooKeeperError`. */
function simplifyErrorClasses(project) {
  for (const type of project.getReflectionsByKind(ReflectionKind.Class)) {
    if (type.extendedTypes?.[0].name !== "CodedError") continue;
    for (const member of type.children.slice()) project.removeReflection(member);
  }
}

/** Hides the package's own base types. Each type already lists the members that it inherits. */
function flattenInheritance(project) {
  for (const reflection of Object.values(project.reflections)) {
    const externalBases = reflection.extendedTypes?.filter((base) => base.package !== "zabra") ?? [];
    reflection.extendedTypes = externalBases.length > 0 ? externalBases : undefined;
    reflection.inheritedFrom = undefined;
    reflection.overwrites = undefined;
  }
}

/** Describes `const Stat` and `type Stat = Infer<typeof Stat>` in one section. */
function mergeCompanionTypes(project) {
  for (const alias of project.getReflectionsByKind(ReflectionKind.TypeAlias)) {
    const constant = alias.parent
      .getChildrenByKind(ReflectionKind.Variable)
      .find(({ name }) => name === alias.name);
    if (constant === undefined) continue;
    constant.comment ??= alias.comment;
    project.mergeReflections(alias, constant);
  }
}

function addUnexportedTypes(context) {
  const [program] = context.programs;
  context.setActiveProgram(program);
  for (const { page, file, names } of unexportedTypes) {
    const module = context.project.getChildByName([page]);
    const meaning = TypeScript.SymbolFlags.Type | TypeScript.SymbolFlags.Value;
    for (const name of names) {
      const symbol = context.checker.resolveName(name, program.getSourceFile(resolve(file)), meaning, true);
      if (symbol === undefined) throw new Error(`${file} does not declare ${name}; update unexportedTypes`);
      app.converter.convertSymbol(context.withScope(module), symbol);
      const type = module.getChildByName([name]);
      type.comment ??= new Comment();
      type.comment.summary.push({ kind: "text", text: "\n\nThe package does not export this name." });
    }
  }
  context.setActiveProgram(undefined);
}

// The priority makes this listener run before TypeDoc resolves links and groups the members.
app.converter.on(
  Converter.EVENT_RESOLVE_BEGIN,
  (context) => {
    const { project } = context;
    nameModules(project);
    addUnexportedTypes(context);
    extractReexports(project);
    extractLazyWrappers(project);
    simplifyErrorClasses(project);
    flattenInheritance(project);
    mergeCompanionTypes(project);
  },
  1000,
);

const project = await app.convert();
if (project === undefined) process.exit(1);
app.validate(project);
await app.generateOutputs(project);
writeFileSync(join(outDir, "reexports.json"), JSON.stringify(reexports));
if (app.logger.hasErrors() || app.logger.hasWarnings()) process.exitCode = 1;
