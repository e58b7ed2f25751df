// Loads a plan as JMeter does, and finds its thread groups and the data files and counters that threads share.

package loadswarm;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.File;
import java.io.IOException;
import java.util.*;
import java.util.function.Supplier;
import java.util.regex.Pattern;
import org.apache.jmeter.JMeter;
import org.apache.jmeter.config.*;
import org.apache.jmeter.control.*;
import org.apache.jmeter.engine.*;
import org.apache.jmeter.engine.util.CompoundVariable;
import org.apache.jmeter.gui.tree.*;
import org.apache.jmeter.modifiers.CounterConfig;
import org.apache.jmeter.reporters.*;
import org.apache.jmeter.sampler.TestAction;
import org.apache.jmeter.samplers.*;
import org.apache.jmeter.save.SaveService;
import org.apache.jmeter.services.FileServer;
import org.apache.jmeter.testelement.*;
import org.apache.jmeter.testelement.property.*;
import org.apache.jmeter.threads.*;
import org.apache.jmeter.util.JMeterUtils;
import org.apache.jmeter.util.JSR223TestElement;
import org.apache.jmeter.visualizers.backend.BackendListener;
import org.apache.jorphan.collections.*;

final class Script {
  /** Matches a call of any function except `__P` and `__property`. Such a call may vary or have side effects. */
  private static final Pattern VARYING = Pattern.compile("\\$\\{__(?!P\\(|property\\()");
  private static final Pattern FILE_PROPERTY = Pattern.compile("(?i).*file(name)?|File\\.path");
  /** Matches a function call or a variable that gives each thread another value. */
  private static final Pattern OF_THREAD = Pattern.compile("\\$\\{\\w*(?i:thread_?(Num|Number|Name))[(}]"
      + "|\\$\\{__\\w+\\([^}]*\\.(getT|t)hread(Num|Name)\\b");

  final HashTree tree;
  final PlugIns plugIns;
  final boolean isSerial;
  final boolean tearsDownAfterStop;
  final List<Group> setup = new ArrayList<>();
  /** Single-thread groups at the start of a serial plan. They run in setup, so all agents get their properties. */
  final List<Group> leading = new ArrayList<>();
  final List<Group> load = new ArrayList<>();
  private final List<Integer> writtenThreads = new ArrayList<>();
  /** The groups that have no threads, unless setup changes a property that they depend on. */
  final List<Group> empty = new ArrayList<>();
  final List<Group> teardown = new ArrayList<>();
  final Map<Object, Sequence> sequences = new LinkedHashMap<>();
  final Set<String> hosts = new LinkedHashSet<>();
  private final Map<Object, List<Elements.CounterFunction>> counterFunctions = new IdentityHashMap<>();
  private final Map<Object, Integer> ids = new IdentityHashMap<>();
  private final Set<String> languages = new TreeSet<>();
  /** The Backend Listeners that the command runs, each with its index. */
  final Map<Object, Integer> forwarded = new IdentityHashMap<>();
  final List<BackendListener> backends;
  final List<ResultCollector> writers;
  /** The features (plan/types.ts) that this run may use, and those that the plan has turned out to need. */
  private final Set<String> offered = new HashSet<>();
  private final Set<String> used = new TreeSet<>();
  private boolean hasVaryingVariables;

  Script(File file, JsonNode features)
      throws IOException, ReflectiveOperationException, org.apache.jmeter.exceptions.IllegalUserActionException {
    features.forEach(feature -> offered.add(feature.asText()));
    FileServer.getFileServer().setBaseForScript(file);
    HashTree written = SaveService.loadTree(file);
    @SuppressWarnings("deprecation")
    JMeterTreeModel model = new JMeterTreeModel(new Object());
    JMeterTreeNode root = (JMeterTreeNode) model.getRoot();
    model.addSubTree(written, root);
    for (var controller : search(written, ReplaceableController.class)) controller.resolveReplacementSubTree(root);
    tree = JMeter.convertSubTree(written, true);
    if (tree.isEmpty() || !(tree.getArray()[0] instanceof TestPlan plan))
      throw new Main.Refusal("the file has no enabled test plan");
    plugIns = new PlugIns(tree);
    compile();
    isSerial = plan.isSerialized();
    tearsDownAfterStop = plan.isTearDownOnShutdown();
    backends = List.copyOf(search(tree, BackendListener.class));
    for (BackendListener one : backends) if (uses("backends")) forwarded.put(one, forwarded.size());
    writers = search(tree, ResultCollector.class).stream().filter(one -> !one.getFilename().isBlank()).toList();
    findGroups(plan);
    for (List<Group> groups : List.of(setup, leading, load, teardown))
      for (Group group : groups) scan(group, group.tree.getTree(group.element), true);
    for (Sequence sequence : sequences.values()) sequence.divide(this);
    // Add an unused pool if the group may end early. Without a pool, an agent that has run out of work in this run
    // accepts no more from other agents (see plan/scenarios.ts).
    for (Group group : load) if (group.pools == 0 && group.endsEarly) group.pools++;
    for (int i = 1; i < load.size(); i++) load.get(i).firstPool = load.get(i - 1).firstPool + load.get(i - 1).pools;
  }

  boolean uses(String feature) {
    if (offered.contains(feature)) used.add(feature);
    return offered.contains(feature);
  }

  /** Finds elements by class, without duplicates. Plan-level elements also appear in each group's tree. */
  static <T> Collection<T> search(HashTree tree, Class<T> kind) {
    SearchByClass<T> search = new SearchByClass<>(kind);
    tree.traverse(search);
    Set<T> seen = Collections.newSetFromMap(new IdentityHashMap<>());
    return search.getSearchResults().stream().filter(seen::add).toList();
  }

  /** Returns the text of a property without calling its functions. */
  static String written(JMeterProperty property) {
    return property.getObjectValue() instanceof CompoundVariable text ? text.getRawParameters()
                                                                      : property.getStringValue();
  }

  /** Starts the script engines before the run. Starting takes seconds, and Groovy fails if Java is too new. */
  void startScriptEngines() {
    for (String language : languages) {
      try {
        var engine = JSR223TestElement.getInstance().getEngineByName(language);
        if (engine == null) throw new Main.Refusal("it has no engine of that name");
        if (language.equals("groovy")) engine.eval("new StringBuilder().append(1).toString().each { it }");
      } catch (Exception | Error error) {
        throw new Main.Refusal("this JMeter cannot run scripts in " + language + " on Java "
            + Runtime.version().feature() + ": " + Main.reasonOf(error));
      }
    }
  }

  Map<String, Object> layout() {
    boolean hasSetup = hasVaryingVariables || !setup.isEmpty() || !leading.isEmpty();
    List<Object> groups = load.stream().map(group -> group.describe(group.schedule)).toList();
    return Link.object("serial", isSerial, "setup", hasSetup, "teardown", !teardown.isEmpty(), "groups", groups);
  }

  /** Describes the plan in the JSON format of the type `Inspection` in inspect.ts. */
  Map<String, Object> describe() {
    List<Object> files = new ArrayList<>();
    for (TestElement element : search(tree, TestElement.class))
      if (!(element instanceof ResultCollector || element instanceof ResultSaver
              || element instanceof AbstractThreadGroup))
        listFiles(element, element.propertyIterator(), files);
    List<String> local = new ArrayList<>();
    for (Sequence one : sequences.values()) {
      boolean isOpenEnded = load.stream().anyMatch(group -> one.uses.containsKey(group) && !one.isKnownFor(group));
      if (one.singleUseFile != null && !one.isPerThread && isOpenEnded
          && teardown.stream().anyMatch(one.uses::containsKey))
        local.add("a tearDown group continues in " + one.singleUseFile + " where the load has stopped");
    }
    List<Object> outputs = new ArrayList<>();
    for (ResultCollector writer : writers) {
      var output = Results.startAndEndOfFile(writer.getSaveConfig());
      output.put("path", FileServer.resolveBaseRelativeName(writer.getFilename()));
      outputs.add(output);
    }
    return Link.object("kind", "inspected", "layout", layout(), "hosts", hosts, "files", files, "variables",
        variables(), "local", local, "results", Results.startAndEndOfFile(SampleSaveConfiguration.staticConfig()),
        "outputs", outputs, "features", used, "unknownFunctions", plugIns.unknownFunctions,
        "writtenThreads", writtenThreads);
  }

  /** Returns the user-defined variables, with which every thread starts. */
  static Map<String, String> variables() {
    Map<String, String> texts = new TreeMap<>();
    for (var entry : JMeterContextService.getContext().getVariables().entrySet())
      if (entry.getValue() instanceof String text) texts.put(entry.getKey(), text);
    return texts;
  }

  private void compile() throws ReflectiveOperationException {
    PlugIns.functions().put("__counter", Elements.CounterFunction.class);
    SampleEvent.initSampleVariables();
    JMeterContextService.startTest();
    tree.traverse(new PreCompiler() {
      @Override
      public void addNode(Object node, HashTree subTree) {
        Arguments variables = node instanceof TestPlan plan ? plan.getArguments()
            : node instanceof Arguments own                 ? own
                                                            : null;
        if (variables != null) hasVaryingVariables |= VARYING.matcher(variables.getArgumentsAsMap().toString()).find();
        Elements.CounterFunction.created = new ArrayList<>();
        super.addNode(node, subTree);
        counterFunctions.put(node, Elements.CounterFunction.created);
        Elements.CounterFunction.created = null;
      }
    });
    tree.traverse(new TurnElementsOn());
  }

  private void findGroups(TestPlan plan) {
    List<Object> shared = new ArrayList<>(tree.list(plan));
    shared.removeIf(node -> node instanceof AbstractThreadGroup || !(node instanceof TestElement));
    SearchByClass<AbstractThreadGroup> search = new SearchByClass<>(AbstractThreadGroup.class);
    tree.traverse(search);
    for (AbstractThreadGroup element : search.getSearchResults()) {
      ListedHashTree own = (ListedHashTree) search.getSubTree(element);
      own.add(element, shared);
      List<Group> groups = element instanceof SetupThreadGroup ? setup
          : element instanceof PostThreadGroup                 ? teardown
                                                               : load;
      groups.add(new Group(element, own, groups.size() + 1));
    }
    for (Group group : load) group.schedule = new Schedule(group.element, 0, 1);
    boolean divides = !uses("lateGroups");
    if (divides) load.stream().filter(group -> group.schedule.curve().isEmpty()).forEach(empty::add);
    load.removeAll(empty);
    if (load.isEmpty())
      throw new Main.Refusal("the plan has no enabled thread group with threads and loops, besides setUp and tearDown");
    if (divides && isSerial && load.stream().anyMatch(group -> group.schedule.threads > 1))
      while (load.get(0).schedule.threads == 1 && load.get(0).schedule.loops > 0 && !load.get(0).isOpen())
        leading.add(load.remove(0));
    for (Group group : load) {
      writtenThreads.add(group.isOpen() ? 0 : group.schedule.threads);
      group.factor = JMeterUtils.getPropDefault("loadswarm.factor", 1.0);
      if (group.factor != 1) group.schedule = new Schedule(group.element, 0, group.factor);
    }
    for (int i = 0; i < load.size(); i++) load.get(i).becomeScenario(i, divides);
  }

  /** Finds the data files and counters that a group uses. One that is not inside a controller is used once per loop. */
  private void scan(Group group, HashTree parent, boolean isOncePerLoop) {
    for (Object node : parent.list()) {
      if (!(node instanceof TestElement element)) continue;
      Sequence sequence = sequenceOf(group, element);
      if (sequence != null) {
        sequence.isUsedBy(group, isOncePerLoop && !(element instanceof ResultSaver));
        group.sequences.put(element, sequence);
      }
      for (var function : counterFunctions.getOrDefault(element, List.of())) {
        function.sequence = sequence(function, function.isPerThread());
        function.sequence.isUsedBy(group, false);
      }
      group.endsEarly |= element instanceof ResultAction
          || (element instanceof TestAction action
              && Set.of(TestAction.STOP, TestAction.STOP_NOW).contains(action.getAction()));
      if (element instanceof JSR223TestElement) noteLanguage(element.getPropertyAsString("scriptLanguage"));
      if (element instanceof IncludeController include && parent.getTree(node).isEmpty()
          && !include.getIncludePath().isBlank())
        throw new Main.Refusal("the fragment " + include.getIncludePath() + " is missing, empty or cannot be loaded");
      JMeterProperty domain = element.getProperty("HTTPSampler.domain");
      // Skip a numeric domain, because `__P` returns 1 for a property that setup has not set yet.
      if (!VARYING.matcher(written(domain)).find() && domain.getStringValue().trim().matches("(?!\\d+$)[^${}\\s]+"))
        hosts.add(domain.getStringValue().trim());
      scan(group, parent.getTree(node), isOncePerLoop && !(element instanceof Controller));
    }
  }

  private void noteLanguage(String language) {
    languages.add(language.isEmpty() ? "groovy" : language);
  }

  private Sequence sequenceOf(Group group, TestElement element) {
    Supplier<Integer> id = () -> ids.computeIfAbsent(element, unused -> ids.size());
    if (element.getClass() == CSVDataSet.class) return rowsOf(group, element);
    if (element instanceof ResultSaver saver && !saver.getSkipAutoNumber() && uses("files"))
      return sequence(id.get(), false);
    if (element instanceof RandomVariableConfig && !element.getPropertyAsBoolean("perThread")
        && !VARYING.matcher(written(element.getProperty("randomSeed"))).find()
        && element.getPropertyAsString("randomSeed").matches("-?\\d+") && uses("seeds"))
      return sequence(id.get(), false);
    if (element.getClass() == CounterConfig.class) {
      CounterConfig counter = (CounterConfig) element;
      return counter.isPerUser() && counter.isResetOnThreadGroupIteration() ? null
                                                                            : sequence(id.get(), counter.isPerUser());
    }
    if (element.getClass() != ThroughputController.class) return null;
    ThroughputController controller = (ThroughputController) element;
    boolean isByNumber = controller.getStyle() == ThroughputController.BYNUMBER;
    // Each process can apply a percentage alone. A swarm-wide count is needed only for an exact total.
    boolean isCounted = !controller.isPerThread() && load.contains(group) && group.schedule.loops > 0;
    return isByNumber || isCounted ? sequence(id.get(), controller.isPerThread()) : null;
  }

  private Sequence rowsOf(Group group, TestElement csv) {
    String text = written(csv.getProperty("filename"));
    String mode = csv.getPropertyAsString("shareMode");
    // A user-defined variable is the same for all threads, even if it is called threadNumber.
    boolean isFixed = !VARYING.matcher(text).find() && !csv.getPropertyAsString("filename").contains("${");
    boolean isNamedByThread = !mode.equals("shareMode.thread") && !isFixed && OF_THREAD.matcher(text).find();
    boolean isPerThread = mode.equals("shareMode.thread") || isNamedByThread;
    boolean isPerGroup = mode.equals("shareMode.group") || text.contains("${__threadGroupName");
    String name = isPerThread && VARYING.matcher(text).find() ? text : csv.getPropertyAsString("filename").trim();
    boolean exists = new File(name).exists() || new File(FileServer.getFileServer().getBaseDir(), name).exists();
    Object scope = isPerGroup ? group : mode.isEmpty() ? "shareMode.all" : mode;
    Sequence rows = sequence(List.of(exists ? name : text, scope, isPerThread), isPerThread);
    rows.isNamedByThread = isNamedByThread;
    if (csv.getPropertyAsBoolean("recycle", true)) return rows;
    if (isNamedByThread && rows.uses.keySet().stream().anyMatch(other -> other != group))
      throw new Main.Refusal("several thread groups use up " + text + ", and each would begin at its first row; "
          + "set the sharing mode to the current thread group if that is intended");
    rows.singleUseFile = name;
    group.endsEarly |= csv.getPropertyAsBoolean("stopThread");
    return rows;
  }

  private Sequence sequence(Object key, boolean isPerThread) {
    return sequences.computeIfAbsent(key, unused -> new Sequence(isPerThread));
  }

  private static void listFiles(TestElement element, PropertyIterator properties, List<Object> files) {
    while (properties.hasNext()) {
      JMeterProperty property = properties.next();
      if (property instanceof MultiProperty nested) listFiles(element, nested.iterator(), files);
      else if (FILE_PROPERTY.matcher(property.getName()).matches() && !(property instanceof BooleanProperty)
          && !written(property).isBlank())
        files.add(Link.object("element", element.getName(), "kind", element.getClass().getSimpleName(),
            "property", property.getName(), "value", fileNameOf(property), "written", written(property)));
    }
  }

  /** Evaluates a file's name, but keeps the parts that only a thread knows. The loader takes those for wildcards. */
  private static String fileNameOf(JMeterProperty property) {
    // The function __threadNum returns the end of the thread's name.
    Thread.currentThread().setName("${__threadNum}");
    String value = property.getStringValue();
    Thread.currentThread().setName("main");
    String text = written(property);
    boolean isOfThread = VARYING.matcher(text).find() && OF_THREAD.matcher(text).find() && !value.contains("${");
    return isOfThread || text.contains("${__threadGroupName") ? text : value;
  }
}
