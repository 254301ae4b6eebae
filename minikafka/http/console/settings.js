// The views of configs, schemas and ACLs.

import * as api from "./api.js";
import { byId, counted, h, options, pill, say, setText, showTable, submits } from "./dom.js";
import { inWords } from "./notices.js";
import { TYPES, indented, styled } from "./record.js";
import { Refresher } from "./refresher.js";

const words = (name) => name.toLowerCase().replaceAll("_", " ");
const link = (text, click, label) => h("button", { type: "button", class: "link", click, "aria-label": label }, text);

/** Return a refresher that shows its errors in place of a table. */
function refresher(name, work) {
  return new Refresher(work, (error) => {
    showTable(name, [], []);
    say(`${name}-about`, inWords(error), true);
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
    const shown = configs.filter((each) => each.name.includes(filter) && (all || each.source !== "DEFAULT_CONFIG"));
    say("configs-about", `${shown.length} of ${counted(configs.length, "config")}`);
    showTable("configs", ["Name", "Value", "Source", ""], shown.map((each) => [
      each.name, each.sensitive ? "(hidden)" : each.value ?? "–",
      each.source === "DEFAULT_CONFIG" ? "default" : pill(words(each.source.replace("_CONFIG", "")), "accent"),
      each.read_only ? "" : link("Edit…", () => edit(each.name), `Edit ${each.name}`),
    ]));
  };
  const ask = async () => {
    const names = model.topicNames().sort((a, b) => a.startsWith("_") - b.startsWith("_"));
    options("config-of", [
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
    byId("config-value").value = configs.find((each) => each.name === name).value ?? "";
    say("config-refused", "");
    byId("config").closest("dialog").showModal();
  };
  submits("config", async ({ submitter }) => {
    const value = submitter?.id === "config-default" ? null : byId("config-value").value;
    try {
      ({ configs } = await api.post(byId("config-of").value, { config: { [edited]: value } }));
      byId("config").closest("dialog").close();
      draw();
    } catch (error) {
      say("config-refused", inWords(error), true);
    }
  });
  const view = refresher("configs", ask);
  byId("config-of").addEventListener("change", () => ask().catch(() => view.refresh()));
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
    const { versions } = subjects.find((each) => each.subject === name);
    options("schema-version", versions.map((each) => [each, `version ${each}`]));
    byId("schema-version").value = version ?? versions.at(-1);
    try {
      const got = await api.get(`v1/schema?${new URLSearchParams({ subject: name, version: byId("schema-version").value })}`);
      const uses = got.references.map((each) => ` · uses ${each.subject}, version ${each.version}`).join("");
      setText(byId("schema-title"), got.subject);
      say("schema-about", `${TYPES[got.type]} · id ${got.id}${uses}`);
      byId("schema-text").replaceChildren(h("pre", {}, ...styled(indented(got.schema))));
    } catch (error) {
      say("schema-about", inWords(error), true);
    }
  };
  byId("schema-version").addEventListener("change", (event) => show(chosen, event.target.value));
  return refresher("schemas", async () => {
    ({ subjects } = await api.get("v1/subjects"));
    say("schemas-about", subjects.length ? counted(subjects.length, "subject") : "No subject yet. The option --schema-registry starts a registry.");
    showTable("schemas", ["Subject", "Type", "Versions", "Compatibility"], subjects.map((each) => [
      link(each.subject, () => show(each.subject)), TYPES[each.type], each.versions.length, words(each.compatibility),
    ]));
    byId("schema").hidden = subjects.length === 0;
    if (subjects.length > 0 && !subjects.some((each) => each.subject === chosen)) await show(subjects[0].subject);
  });
}

/** Return the refresher of the ACLs. */
export function aclsView() {
  return refresher("acls", async () => {
    const { authorizer, acls } = await api.get("v1/acls");
    say("acls-about", authorizer ? counted(acls.length, "ACL") : "The brokers have no authorizer, so they allow everything.");
    showTable("acls", ["Principal", "Permission", "Operation", "Resource", "Name", "Pattern", "Host"], acls.map((each) => [
      each.principal, ...[each.permission, each.operation, each.resource_type].map(words), each.resource_name, words(each.pattern_type), each.host,
    ]));
  });
}
