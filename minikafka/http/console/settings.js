// The views of configs, schemas and ACLs.

import * as api from "./api.js";
import { byId, formatCount, h, setOptions, pill, showLine, setText, showTable, onSubmit } from "./dom.js";
import { errorText } from "./notices.js";
import { TYPES, indentJson, highlight } from "./record.js";
import { Refresher } from "./refresher.js";

const words = (name) => name.toLowerCase().replaceAll("_", " ");
const link = (text, click, label) => h("button", { type: "button", class: "link", click, "aria-label": label }, text);

/** Return a refresher that shows its errors in place of a table. */
function refresher(name, work) {
  return new Refresher(work, (error) => {
    showTable(name, [], []);
    showLine(`${name}-about`, errorText(error), true);
  });
}

/** Return the refresher of the configs of a topic or a broker. */
export function configsView(model) {
  let configs = [];
  let edited = null;
  let wanted = null;
  const draw = () => {
    const filter = byId("config-filter").value.trim().toLowerCase();
    const all = byId("config-defaults").checked;
    const shown = configs.filter((config) => config.name.includes(filter) && (all || config.source !== "DEFAULT_CONFIG"));
    showLine("configs-about", `${shown.length} of ${formatCount(configs.length, "config")}`);
    showTable("configs", ["Name", "Value", "Source", ""], shown.map((config) => [
      config.name, config.sensitive ? "(hidden)" : config.value ?? "–",
      config.source === "DEFAULT_CONFIG" ? "default" : pill(words(config.source.replace("_CONFIG", "")), "accent"),
      config.read_only ? "" : link("Edit…", () => edit(config.name), `Edit ${config.name}`),
    ]));
  };
  const load = async () => {
    const names = model.topicNames().sort((a, b) => a.startsWith("_") - b.startsWith("_"));
    setOptions("config-of", [
      ...names.map((name) => [api.topicPath(name, "/configs"), `topic ${name}`]),
      ...model.brokerIds().map((id) => [`v1/brokers/${id}/configs`, `broker ${id}`]),
    ]);
    if (names.includes(wanted)) byId("config-of").value = api.topicPath(wanted, "/configs");
    wanted = null;
    const path = byId("config-of").value;
    const got = path === "" ? [] : (await api.get(path)).configs;
    if (path === byId("config-of").value) configs = got;
    draw();
  };
  const edit = (name) => {
    edited = name;
    setText(byId("config-title"), name);
    byId("config-value").value = configs.find((config) => config.name === name).value ?? "";
    showLine("config-refused", "");
    byId("config").closest("dialog").showModal();
  };
  onSubmit("config", async ({ submitter }) => {
    const value = submitter?.id === "config-default" ? null : byId("config-value").value;
    try {
      ({ configs } = await api.post(byId("config-of").value, { config: { [edited]: value } }));
      byId("config").closest("dialog").close();
      draw();
    } catch (error) {
      showLine("config-refused", errorText(error), true);
    }
  });
  const view = refresher("configs", load);
  byId("config-of").addEventListener("change", () => load().catch(() => view.refresh()));
  for (const id of ["config-filter", "config-defaults"]) byId(id).addEventListener("input", draw);
  view.open = (topic) => {
    wanted = topic;
    showTable("configs", [], []);
  };
  return view;
}

/** Return the refresher of the subjects. */
export function schemasView() {
  let subjects = [];
  let chosen = null;
  const show = async (name, version) => {
    chosen = name;
    const { versions } = subjects.find((schema) => schema.subject === name);
    setOptions("schema-version", versions.map((number) => [number, `version ${number}`]));
    byId("schema-version").value = version ?? versions.at(-1);
    try {
      const got = await api.get(`v1/schema?${new URLSearchParams({ subject: name, version: byId("schema-version").value })}`);
      const uses = got.references.map((reference) => ` · uses ${reference.subject}, version ${reference.version}`).join("");
      setText(byId("schema-title"), got.subject);
      showLine("schema-about", `${TYPES[got.type]} · id ${got.id}${uses}`);
      byId("schema-text").replaceChildren(h("pre", {}, ...highlight(indentJson(got.schema))));
    } catch (error) {
      showLine("schema-about", errorText(error), true);
    }
  };
  byId("schema-version").addEventListener("change", (event) => show(chosen, event.target.value));
  return refresher("schemas", async () => {
    ({ subjects } = await api.get("v1/subjects"));
    showLine("schemas-about", subjects.length ? formatCount(subjects.length, "subject") : await explainNoSubjects());
    showTable("schemas", ["Subject", "Type", "Versions", "Compatibility"], subjects.map((schema) => [
      link(schema.subject, () => show(schema.subject)), TYPES[schema.type], schema.versions.length, words(schema.compatibility),
    ]));
    byId("schema").hidden = subjects.length === 0;
    if (subjects.length > 0 && !subjects.some((schema) => schema.subject === chosen)) await show(subjects[0].subject);
  });
}

async function explainNoSubjects() {
  const { schema_registry_url: url } = await api.get("v1/cluster");
  return `No subject yet. ${url ? `The registry is at ${url}` : "The option --schema-registry starts a registry."}`;
}

/** Return the refresher of the ACLs. */
export function aclsView() {
  return refresher("acls", async () => {
    const { authorizer, acls } = await api.get("v1/acls");
    showLine("acls-about", authorizer ? formatCount(acls.length, "ACL") : "The brokers have no authorizer, so they allow everything.");
    showTable("acls", ["Principal", "Permission", "Operation", "Resource", "Name", "Pattern", "Host"], acls.map((acl) => [
      acl.principal, ...[acl.permission, acl.operation, acl.resource_type].map(words), acl.resource_name, words(acl.pattern_type), acl.host,
    ]));
  });
}
