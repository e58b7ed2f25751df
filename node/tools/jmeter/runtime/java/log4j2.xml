<?xml version="1.0" encoding="UTF-8"?>
<!-- JMeter's log goes to its standard output, one line for each entry, and ../log.ts reads it. -->
<Configuration status="ERROR">
  <Appenders>
    <Console name="out" target="SYSTEM_OUT">
      <PatternLayout alwaysWriteExceptions="false" charset="UTF-8" pattern='%p "%enc{%c{1}: %m%n%ex}{JSON}"%n'/>
    </Console>
  </Appenders>
  <Loggers>
    <Root level="warn"><AppenderRef ref="out"/></Root>
    <!-- Its warnings only say that a thread was interrupted, which happens whenever one moves to another agent. -->
    <Logger name="org.apache.jmeter.threads.JMeterThread" level="error"/>
  </Loggers>
</Configuration>
