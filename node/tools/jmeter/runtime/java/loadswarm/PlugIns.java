// Finds the functions that a plan calls and that no plug-in has.

package loadswarm;

import java.util.*;
import java.util.regex.Pattern;
import org.apache.commons.lang3.reflect.FieldUtils;
import org.apache.jmeter.engine.util.CompoundVariable;
import org.apache.jmeter.testelement.TestElement;
import org.apache.jmeter.testelement.property.*;
import org.apache.jmeter.util.JMeterUtils;
import org.apache.jorphan.collections.HashTree;

final class PlugIns {
  /** Without parentheses the name may be that of a variable, such as `__jm__loop__idx`. */
  private static final Pattern CALL = Pattern.compile("(?<!\\\\)\\$\\{(__\\w+)(\\(?)");

  final Set<String> unknownFunctions = new TreeSet<>();

  /** Reads the plan before it is compiled, while its properties are still text. */
  PlugIns(HashTree tree) throws IllegalAccessException {
    for (TestElement element : Script.search(tree, TestElement.class))
      scan(element.propertyIterator(), functions());
  }

  @SuppressWarnings("unchecked")
  static Map<String, Class<?>> functions() throws IllegalAccessException {
    return (Map<String, Class<?>>) FieldUtils.readStaticField(CompoundVariable.class, "functions", true);
  }

  /** JMeter would send such a call as text. That is right only if the user's own JMeter does so too. */
  void refuseUnknownFunctions() {
    Set<String> missing = new TreeSet<>(unknownFunctions);
    missing.removeAll(List.of(JMeterUtils.getPropDefault("loadswarm.unknownFunctions", "").split(",")));
    if (missing.isEmpty()) return;
    throw new Main.Refusal(
        "the plan calls " + String.join(", ", missing) + ", and no plug-in of this JMeter has such a function");
  }

  private void scan(PropertyIterator properties, Map<String, Class<?>> functions) {
    while (properties.hasNext()) {
      JMeterProperty property = properties.next();
      if (property instanceof MultiProperty nested) scan(nested.iterator(), functions);
      if (!(property instanceof StringProperty) || property.getName().equals(TestElement.COMMENTS)) continue;
      for (var call = CALL.matcher(Objects.toString(property.getStringValue(), "")); call.find();) {
        if (!functions.containsKey(call.group(1)) && !call.group(2).isEmpty()) unknownFunctions.add(call.group(1));
      }
    }
  }
}
